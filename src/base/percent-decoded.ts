import { unescape as unescapeQuery } from "node:querystring";

/** A part of a URL as it is meant. A % that encodes nothing stands for itself, as people write it in passwords. */
export const percentDecoded = (text: string): string => unescapeQuery(text);
