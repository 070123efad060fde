/** Digest authentication (RFC 7616), for servers that refuse Basic: WildFly's management, many devices. */
import { createHash, randomBytes } from "node:crypto";
import type { HttpAnswer, HttpRequest } from "../host/question.ts";

const hashes = new Map([
  ["MD5", "md5"],
  ["SHA", "sha1"],
  ["SHA-256", "sha256"],
]);

/** The headers of a second try, where a request with a user and a password was asked for a digest. */
export function digestLogin(
  { url, method, headers }: Pick<HttpRequest, "url" | "method" | "headers">,
  answer: Pick<HttpAnswer, "status" | "headers">,
): HttpRequest["headers"] | undefined {
  if (answer.status !== 401) return undefined;
  const challenge = /(?:^|,)\s*Digest\s(.*)/i.exec(answer.headers["www-authenticate"] ?? "")?.[1];
  const basic = /^Basic (.*)/.exec(headers["Authorization"] ?? "")?.[1];
  if (challenge === undefined || basic === undefined) return undefined;
  // Of several challenges the first counts.
  const fields = [...challenge.matchAll(/\b(\w+)=(?:"([^"]*)"|([^\s,]*))/g)].reverse();
  const said = new Map(fields.map(([, name = "", quoted, plain]) => [name.toLowerCase(), quoted ?? plain]));
  const [realm, nonce, algorithm = "MD5"] = ["realm", "nonce", "algorithm"].map((name) => said.get(name));
  const hash = hashes.get(algorithm.toUpperCase());
  if (hash === undefined || nonce === undefined) return undefined;
  const sum = (...parts: readonly (string | undefined)[]) =>
    createHash(hash).update(parts.join(":")).digest("hex");
  const [username, ...password] = Buffer.from(basic, "base64").toString().split(":");
  const { pathname, search } = new URL(url);
  const uri = pathname + search;
  const cnonce = said.has("qop") ? randomBytes(8).toString("hex") : undefined;
  const counted = cnonce === undefined ? [] : ["00000001", cnonce, "auth"];
  const response = sum(sum(username, realm, ...password), nonce, ...counted, sum(method, uri));
  const quoted = Object.entries({ username, realm, nonce, uri, response, opaque: said.get("opaque"), cnonce })
    .filter(([, value]) => value !== undefined)
    .map(([name, value]) => `${name}="${value}"`);
  const plain = [`algorithm=${algorithm}`, ...(cnonce === undefined ? [] : ["qop=auth", "nc=00000001"])];
  return { ...headers, Authorization: `Digest ${[...quoted, ...plain].join(", ")}` };
}
