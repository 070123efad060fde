import { basicHeader } from "./basic-header.ts";
import { percentDecoded } from "./percent-decoded.ts";

export interface GitLogin {
  readonly address: string;
  /** For GIT_CONFIG_PARAMETERS, which git's children read too. Empty where the address has no password. */
  readonly config: string;
}

/**
 * It tells the server by itself, as git finds no settings for some (`my_host`). What concerns another server goes to the
 * user's own helpers, which never hear of this password: they would store it.
 */
const helper = [
  "!f() { job=$1 scheme= host=; shift",
  'while IFS= read -r line; do set -- "$@" "$line"',
  `case $line in protocol=*) scheme=\${line#*=};; host=*) host=\${line#*=};; esac; done`,
  'if git config --get-all provision.server | grep -qixF -e "$scheme://$host"',
  'then [ "$job" != get ] || git config provision.login | base64 -d; return; fi',
  "case $job in get) job=fill;; store) job=approve;; erase) job=reject;; *) return;; esac",
  'unset GIT_CONFIG_PARAMETERS; printf "%s\\n" "$@" | git credential $job; }; f',
].join("; ");

const base64 = (text: string): string => Buffer.from(text).toString("base64");

/** As it is written and as curl may rewrite it, with and without the usual port. */
function spellingsOf(server: string): readonly string[] {
  const url = URL.parse(server);
  const usual = url?.port === "" ? [`${url.origin}:${url.protocol === "https:" ? 443 : 80}`] : [];
  return [...new Set([percentDecoded(server), url?.origin ?? server, ...usual])];
}

/**
 * An http address with a password in it would stand in git's argv and in the checkout's configuration. So git gets the
 * address without it, and a helper that answers for that server alone.
 */
export function gitLogin(repo: string): GitLogin {
  const found = /^(https?:\/\/)([^/:]*):([^/]+)@([^/]+)(.*)$/is.exec(repo);
  if (found === null) return { address: repo, config: "" };
  const [, scheme = "", user = "", password = "", host = "", path = ""] = found;
  const server = scheme + host;
  // git sends nothing for a helper that names no user. A header would go on to wherever the server redirects.
  const settings =
    user === ""
      ? [
          `http.${server}.extraHeader=Authorization: ${basicHeader(`:${percentDecoded(password)}`)}`,
          `http.${server}.followRedirects=false`,
        ]
      : [
          "credential.helper=",
          `credential.helper=${helper}`,
          ...spellingsOf(server).map((each) => `provision.server=${each}`),
          `provision.login=${base64(`username=${percentDecoded(user)}\npassword=${percentDecoded(password)}\n`)}`,
        ];
  return {
    address: server + path,
    config: settings.map((each) => `'${each.replaceAll("'", "'\\''")}'`).join(" "),
  };
}
