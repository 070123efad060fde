/** The settings by which a play's templates are rendered. */
import type { TemplateSettings } from "../../vars/render-context.ts";
import type { PlayState } from "../state/play-state.ts";

/** The toolkit's roles are written for the usual language, whichever release the project names. */
export function templateSettings(play: PlayState): TemplateSettings | undefined {
  const { templates, isOwnPlay } = play.run.request;
  if (templates?.release === undefined) return templates;
  return isOwnPlay?.(play) === true ? { ...templates, release: undefined } : { ...templates, native: false };
}
