/**
 * A set whose members come and go by the thousand, the oldest first. V8 leaves the outgrown tables of a plain Set as they are
 * until its next full collection, with all that they point to: whole requests would grow old there, which triples a busy
 * daemon's heap. Here those tables point to boxes that are empty by then.
 */
export class TransientSet<T extends object> {
  readonly #boxOf = new WeakMap<T, Box<T>>();
  readonly #boxes = new Set<Box<T>>();

  add(member: T): void {
    const box = this.#boxOf.get(member) ?? { member };
    box.member = member;
    this.#boxOf.set(member, box);
    this.#boxes.add(box);
  }

  delete(member: T): void {
    const box = this.#boxOf.get(member);
    if (box === undefined) return;
    box.member = undefined;
    this.#boxes.delete(box);
  }

  *[Symbol.iterator](): Generator<T> {
    for (const { member } of this.#boxes) if (member !== undefined) yield member;
  }
}

interface Box<T> {
  member: T | undefined;
}
