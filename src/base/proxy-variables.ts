type Environment = Readonly<Record<string, string | undefined>>;

/** The proxies of an environment as Node's agents want them: people write `proxy:3128` without a scheme, too. */
export function proxyVariables(env: Environment): Record<string, string> {
  const named = (name: string): string => env[name] ?? env[name.toUpperCase()] ?? "";
  const address = (given: string): string =>
    given === "" || given.includes("://") ? given : `http://${given}`;
  return {
    http_proxy: address(named("http_proxy")),
    https_proxy: address(named("https_proxy")),
    no_proxy: named("no_proxy"),
  };
}
