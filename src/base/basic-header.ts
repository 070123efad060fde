/** The value of `Authorization` or `Proxy-Authorization` for `user:password`. */
export const basicHeader = (credentials: string): string =>
  `Basic ${Buffer.from(credentials).toString("base64")}`;

/** With this login in the place of any `Authorization` that they have, however that is spelled. */
export const withBasicLogin = (headers: Readonly<Record<string, string>>, credentials: string) =>
  Object.fromEntries([
    ...Object.entries(headers).filter(([name]) => name.toLowerCase() !== "authorization"),
    ["Authorization", basicHeader(credentials)] as const,
  ]);
