import { percentDecoded } from "./percent-decoded.ts";

export interface GitLogin {
  readonly address: string;
  /** For GIT_CONFIG_PARAMETERS, which git's children read too. Empty where the address has no password. */
  readonly config: string;
}

const helper = "!f() { git config provision.login | base64 -d; }; f";

/**
 * An http address with a password in it would stand in git's argv and in the checkout's configuration. So git gets the
 * address without it, and a helper for that server alone. A header would go on to wherever the server redirects.
 */
export function gitLogin(repo: string): GitLogin {
  const url = /^https?:\/\//i.test(repo) ? URL.parse(repo) : null;
  if (url === null || url.password === "") return { address: repo, config: "" };
  const login = `username=${percentDecoded(url.username)}\npassword=${percentDecoded(url.password)}\n`;
  const key = `credential.${url.origin}.helper`;
  // The empty one takes off the user's own helpers, which would store the password.
  const settings = [
    `${key}=`,
    `${key}=${helper}`,
    `provision.login=${Buffer.from(login).toString("base64")}`,
  ];
  return {
    address: repo.replace(/(?<=^\w+:\/\/)[^/]*@/, ""),
    config: settings.map((each) => `'${each}'`).join(" "),
  };
}
