/** What `force_valid_group_names` makes of a name. */
export const validGroupName = (name: string): string => name.replace(/^\d|[^\p{L}\p{N}_]/gu, "_");
