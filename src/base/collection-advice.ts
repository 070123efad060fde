/** What to type for a collection that is missing, and for one that is too old. */
export interface CollectionAdvice {
  readonly install: string;
  readonly upgrade: string;
}
