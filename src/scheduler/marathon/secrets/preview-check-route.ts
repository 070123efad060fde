/** `POST /v2/preview-checks/{project}` compares a preview with its project, for users who may not see that project. */
import { gunzipSync } from "node:zlib";
import { z } from "zod";
import { canSee, mayDeploy } from "../../http/access/users.ts";
import type { Route } from "../../http/http-server.ts";
import { jsonResponse } from "../../http/response.ts";
import { requestedVhosts } from "../../ingress-host-names.ts";
import { hasInternalLabel } from "../../internal-port-label.ts";
import { maxUnpackedBytes } from "../../mesos/protocol/secret-archive.ts";
import { labeledSecretsIn, secretsIn, wordsIn } from "../../secret-detection.ts";
import { idInPath, jsonBodyOf } from "../api/api-context.ts";
import { appsOfProject } from "../core/projects/releases.ts";
import { instancesOf } from "../core/state.ts";
import { apiError } from "../model/api-error.ts";
import { type AppDefinition, isInternal, portsOf } from "../model/app.ts";
import { previewsGroup } from "../model/preview.ts";
import { isContentName } from "./content-name.ts";
import type { SecretStore } from "./secret-store.ts";
import { type VariablesContext, variablesOf } from "./variables-routes.ts";

/** A secret of this length is searched for in any text. A shorter one could be guessed with a long list of words. */
const strongChars = 20;
const maxGuessesPerDay = 5_000;
const maxGuessedTextChars = 8_192;
const dayMs = 86_400_000;

const bodySchema = z.strictObject({
  texts: z.array(z.object({ name: z.string().max(4_096), text: z.string() })).max(20_000),
  unset: z.array(z.string()).max(1_000),
});

export function previewCheckRoute(context: VariablesContext, now: () => number = Date.now): Route {
  /** Today's distinct guesses, by user. A redeploy repeats its own, and costs nothing. */
  const guessed = new Map<string, { readonly day: number; readonly words: ReadonlySet<string> }>();
  const charge = (user: string, guesses: readonly string[]): void => {
    const [day, earlier] = [Math.floor(now() / dayMs), guessed.get(user)];
    const words = new Set([...(earlier?.day === day ? earlier.words : []), ...guesses]);
    if (words.size > maxGuessesPerDay)
      throw apiError(
        429,
        `User ${user} may compare ${maxGuessesPerDay} different values with production's secrets per day. Deploy as a user of the project, or after 00:00 UTC`,
      );
    guessed.set(user, { day, words });
  };
  const handle: Route["handle"] = async (request) => {
    const [id, { user }] = [idInPath(request), request];
    if (user !== undefined && !(mayDeploy(user) && canSee(user, previewsGroup + id)))
      throw apiError(403, `User ${user.name} needs the "deploy" right on ${previewsGroup}${id}`);
    const { data } = bodySchema.safeParse(await jsonBodyOf(request));
    if (data === undefined) throw apiError(422, "The body must have the lists texts and unset");
    const guesses = data.texts.map(({ name, text }) => guessesIn(name, text));
    if (user !== undefined && !canSee(user, id)) charge(user.name, guesses.flat());
    const apps = appsOfProject(context.state(), id);
    const variables = Object.values(variablesOf(context, id)?.values ?? {}).flatMap(Object.entries<string>);
    const secrets = [
      ...new Set([
        ...variables.flatMap(([name, value]) => secretsIn(name, value)),
        ...apps.flatMap((app) => secretsOfApp(app, context.secrets())),
      ]),
    ].map((value) => ({ value, forms: [value, encodeURIComponent(value.toWellFormed())] }));
    return jsonResponse(200, {
      matches: data.texts.map(({ text }, at) =>
        secrets.flatMap(({ value, forms }, index) =>
          (
            value.length < strongChars
              ? guesses[at]?.includes(value)
              : forms.some((one) => text.includes(one))
          )
            ? index
            : [],
        ),
      ),
      lacking: data.unset.filter((one) => variables.some(([name, value]) => name === one && value !== "")),
      hosts: apps.flatMap(({ labels }) => requestedVhosts(labels).map(({ host }) => host)),
      ports: apps.flatMap((app) =>
        isInternal(app)
          ? []
          : portsOf(app).flatMap((port) => (!hasInternalLabel(port) && port.servicePort) || []),
      ),
      agents: apps.flatMap((app) =>
        [...instancesOf(context.state(), app.id).values()].map(({ host }) => host),
      ),
    });
  };
  return { method: "POST", path: "/v2/preview-checks/*id", handle };
}

/** An ordinary word, such as `postgres`, counts only where a password stands. */
function guessesIn(name: string, text: string): readonly string[] {
  if (text.length > maxGuessedTextChars) return [];
  const words = [text.trim(), ...wordsIn(text)].filter(
    (word) => word.length >= 6 && !/^(?:[a-z]{1,11}|\d{1,7})$/i.test(word),
  );
  return [...secretsIn(name, text), ...words].filter(({ length }) => length < strongChars);
}

const configFile = /\.(?:env|pem|key|ini|co?nf|json|ya?ml|toml|properties)$/;

function secretsOfApp({ env, secrets, container }: AppDefinition, store: SecretStore): readonly string[] {
  const sourceOf = (key: string): string => secrets?.[key]?.source ?? "";
  const read = (key: string): Buffer => store.read(sourceOf(key)) ?? Buffer.alloc(0);
  const inFiles = (container?.volumes ?? []).flatMap((volume) => {
    if (!("secret" in volume)) return [];
    const [{ containerPath: path, secret, unpack }, bytes] = [volume, read(volume.secret)];
    if (unpack === "file" && configFile.test(path) && bytes.length > 0)
      return labeledSecretsIn(
        `${gunzipSync(bytes, { maxOutputLength: 2 * maxUnpackedBytes })}`.replaceAll("\0", "\n"),
      );
    if (unpack !== undefined) return [];
    const isSecret = path.startsWith("/run/secrets/") || !isContentName(sourceOf(secret));
    // A config may have other random strings, such as a CA's certificate.
    return isSecret || !/\s/.test(`${bytes}`.trim())
      ? secretsIn(isSecret ? "secret" : secret, `${bytes}`)
      : labeledSecretsIn(`${bytes}`);
  });
  const inEnv = Object.entries(env).flatMap(([name, value]) =>
    secretsIn(name, typeof value === "string" ? value : `${read(value.secret)}`),
  );
  return [...inEnv, ...inFiles];
}
