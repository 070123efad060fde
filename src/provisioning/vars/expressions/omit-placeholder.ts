import { randomBytes } from "node:crypto";

/** What `omit` renders to. The engine leaves out arguments that are equal to it. */
export const omitPlaceholder = `__omit_place_holder__${randomBytes(20).toString("hex")}`;
