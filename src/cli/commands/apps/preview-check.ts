/** Refuses a preview that would get production's secrets or addresses, or its data without cleaning. */
import { compareWithProduction } from "../../../cluster/client/previews.ts";
import {
  addressLeaks,
  secretLeaks,
  textsOf,
  variablesFix,
} from "../../../cluster/compose/preview/find-leaks.ts";
import { uncleanedData } from "../../../cluster/compose/preview/preparation-apps.ts";
import type { PreviewTranslation } from "../../../cluster/compose/preview/translate-preview.ts";
import { idSegment } from "../../../cluster/compose/translate-project.ts";
import { type Facts, type Problem, throwIfRejected } from "../../../cluster/compose/translation.ts";
import type { AppCommandContext } from "../marathon/app-command-context.ts";
import type { PreviewPlan } from "./preview-plan.ts";

export async function checkPreview(
  { marathon, masterAddress }: AppCommandContext,
  { id, source, variables, unset, ingressPort, ingressHost }: PreviewPlan,
  { translation, paths }: { readonly translation: PreviewTranslation; readonly paths: Facts["paths"] },
): Promise<void> {
  const { project } = translation;
  const texts = textsOf(translation, paths, variables);
  const production = await compareWithProduction(marathon, `/${idSegment(project.model.name)}`, {
    texts: texts.map(({ name, key, text }) => ({ name: key.startsWith("secrets.") ? "secret" : name, text })),
    unset,
  });
  const machines = [ingressHost, ...production.agents, masterAddress?.() ?? "", "host.docker.internal"];
  const lacking = production.lacking.map((name): Problem => {
    const text = `production has a value for ${name}, but the preview has none; ${variablesFix(id, name)}`;
    return { severity: "error", key: "", text };
  });
  const restored = source?.snapshots.flatMap(({ volumes }) => volumes) ?? [];
  const problems = [
    ...lacking,
    ...secretLeaks(translation, texts, production),
    ...addressLeaks(translation, texts, { ...production, machines, ingressPort }),
    ...uncleanedData(translation, restored, source?.databases ?? []),
  ];
  throwIfRejected(project, { ...translation, problems });
}
