/** Tells the secret parts of a variable or a file from plain settings. Pure. */
import { unescape as decodeUrl } from "node:querystring";

const secretName =
  /(?:pass(?:word|wd|phrase)?|pwd?|secret|token|key|credentials?|salt|auth)s?(?:_base(?:64)?|_?\d+)?$/i;
/** These hold long random strings that are not secret. */
const buildName = /(?:^|_)(?:tag|version|sha|commit|revision|release|image|digest|registry)$/i;
/** Also a path or a placeholder, which only says where the secret is. */
const plainSetting =
  /^(?:true|false|yes|no|on|off|none|null|\d{0,3}|\.?(?:\/[a-z\d_.-]+)+|\$[A-Z_]+|(?:\$[{(]|\{\{|<%|%\()\S*)$/;
const password =
  /:\/\/[^\s:/@]{0,200}:([^\s/]{1,500})@|(?:pass(?:word|wd)?|pwd|secret|token|(?:api|secret|access)[_-]?key)["']?[ \t]{0,9}[=:][ \t]{0,9}["']?([^\s"'&;,]+)/gi;
const privateKey = /(?<=PRIVATE KEY-----)[\w\s+/=\\]{60,}/g;
const remoteUrl = /^([\w+:]+):\/\/(?!127\.|0\.0\.0\.0)(?:[^/]*@)?[\w-]+\.[\w.-]+/;

export const wordsIn = (text: string): string[] =>
  text.split(/[\s"'`,;:@=/?&\\()[\]{}<>]+/).map((one) => decodeUrl(one));

const isRandom = (word: string): boolean =>
  /^(?=.*\d)(?=.*[a-z]).*(?:[a-z\d]{12}|(?:key|secret|token|pass).*\d)/i.test(word.slice(0, 200)) ||
  /(?:[a-z]{1,3}[A-Z]{1,3}){5}/.test(word);

/** Returns the passwords and keys that `text` marks as such. */
export const labeledSecretsIn = (text: string): string[] =>
  [...text.matchAll(password)]
    .map(([, inUrl, assigned = ""]) => (inUrl === undefined ? assigned : decodeUrl(inUrl)))
    .concat(text.match(privateKey) ?? [])
    .filter((one) => !plainSetting.test(one));

/** A value with a password is never returned whole, because its length would pass off a weak password as a strong one. */
export function secretsIn(name: string, text: string): string[] {
  const [value, labeled] = [text.trim(), labeledSecretsIn(text)];
  if (labeled.length === 0 && secretName.test(name)) return plainSetting.test(value) ? [] : [value];
  const inUrl = wordsIn(/:\/\/[^/]*(\/.*)/.exec(value)?.[1] ?? "");
  const keys = [
    ...(buildName.test(name) ? [] : wordsIn(value).filter(isRandom)),
    ...inUrl.filter((word) => word.length >= 8 && /\d[a-z]+\d|[a-z]\d+[a-z]/i.test(word)),
  ];
  // Where a store asks for no password, its address is the key.
  const scheme = remoteUrl.exec(value)?.[1];
  const isStore = scheme && (!/^(?:http|ws)s?$/.test(scheme) || /database|(?:^|_)db_|dsn|hook/i.test(name));
  return labeled.length + keys.length === 0 && isStore ? [value] : [...labeled, ...keys];
}
