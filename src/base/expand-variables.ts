/** `$HOME` and `${HOME}`; what is not set stays. */
export const expandVariables = (text: string, env: NodeJS.ProcessEnv = process.env): string =>
  text.replace(/\$(?:(\w+)|\{(\w+)\})/g, (whole, a?: string, b?: string) => env[a ?? b ?? ""] ?? whole);
