/** The value of `Authorization` or `Proxy-Authorization` for `user:password`. */
export const basicHeader = (credentials: string): string =>
  `Basic ${Buffer.from(credentials).toString("base64")}`;
