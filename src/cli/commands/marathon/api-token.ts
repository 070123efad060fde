/** Logs in at a Marathon URL with the token in PROVISION_TOKEN. */
import { credentialsIn } from "../../../scheduler/http/access/passwords.ts";
import type { CliIo } from "../../io.ts";
import { badUsage } from "../../options/parse-options.ts";

const variable = "PROVISION_TOKEN";

export const isLoopback = ({ hostname }: URL): boolean =>
  /^(?:localhost|127(?:\.\d+){3}|\[::1\])$/.test(hostname);

export const tokenIn = ({ env }: CliIo): string => env[variable]?.trim() ?? "";

/** Hides a token from child processes and from the variables in Compose, app and job files. */
export function withoutToken(io: CliIo): CliIo {
  if (credentialsIn(`Bearer ${tokenIn(io)}`) === undefined) return io;
  const { [variable]: _, ...env } = io.env;
  delete process.env[variable];
  // A spread would freeze the terminal's size, which is a getter.
  return Object.create(Object.prototype, {
    ...Object.getOwnPropertyDescriptors(io),
    env: { value: env, enumerable: true },
  });
}

/** Returns the token as `user:password`. Undefined if there is none, or if the URL has credentials. */
export function tokenCredentials(token: string, url: URL, io: CliIo): string | undefined {
  if (token === "") return undefined;
  if (url.username !== "") {
    io.stderr(`warning: ${variable} is not used, because the URL has a user name\n`);
    return undefined;
  }
  const found = credentialsIn(`Bearer ${token}`);
  if (found === undefined)
    throw badUsage(
      `${variable} does not hold a token`,
      "a token has the form USER.SECRET",
      "use the token that provision user add printed, not the password",
    );
  if (url.protocol === "http:" && !isLoopback(url))
    throw badUsage(
      `${variable} cannot be sent to ${url.origin}`,
      "http:// would expose the token to the network",
      `use https://${url.host}`,
    );
  return `${found.name}:${found.password}`;
}
