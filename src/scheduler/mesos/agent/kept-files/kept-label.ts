/** The value of `keptLabel`, which is the only record of a kept container. */
import { z } from "zod";
import { parseJson } from "../../../../base/data/parse-json.ts";

const labelSchema = z.object({
  format: z.literal(1),
  frameworkId: z.string(),
  key: z.string(),
  /** The ID of the task's image. The container's own may be an image of whiteouts on top of it. */
  image: z.string(),
  /** The container ID of the task whose files this container was given. */
  from: z.string().optional(),
});
export type KeptLabel = z.infer<typeof labelSchema>;

export function parseKeptLabel(text: string | undefined): KeptLabel | undefined {
  try {
    return labelSchema.parse(parseJson(text ?? ""));
  } catch {
    return undefined;
  }
}
