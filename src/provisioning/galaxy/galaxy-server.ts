/** A Galaxy server's word on where the archive of a role or collection lies. Its API: /api/, then v1 for roles, v3 for collections. */
import type { Readable } from "node:stream";
import { z } from "zod";
import { ProvisionError } from "../../base/errors.ts";
import { compareLoose, compareSemantic } from "../vars/expressions/tests/version.ts";
import { failed, networkReason } from "./bring-tree.ts";
import { bodyOf, get, type Network } from "./get.ts";

export interface Artifact {
  readonly version: string;
  readonly address: string;
  readonly sha256?: string | undefined;
}

const requestTimeoutMs = 60_000;
/** Pages of versions; no collection has thousands. */
const mostPages = 50;
const mostCharacters = 32 * 1024 * 1024;

/** Of a file on this or another server, never on this machine. */
const addressShape = z
  .string()
  .refine((text) => /^(?:https?:\/)?\//.test(text) && URL.canParse(text, "https://galaxy.invalid"));
const apiShape = z.object({ available_versions: z.record(z.string(), z.string()) });
const rolesShape = z.object({
  results: z.array(
    z.object({
      id: z.union([z.number(), z.string()]),
      github_user: z.string(),
      github_repo: z.string(),
      github_branch: z.string().nullish(),
    }),
  ),
});
const roleVersionsShape = z.object({
  results: z.array(z.object({ name: z.string(), download_url: addressShape.nullish() })),
});
const versions = z.array(z.object({ version: z.string() }));
const versionsShape = z.object({
  data: versions.optional(),
  results: versions.optional(),
  links: z.object({ next: z.string().nullish() }).optional(),
});
const artifactShape = z.object({
  version: z.string(),
  download_url: addressShape,
  artifact: z.object({ sha256: z.string() }).optional(),
});

export class GalaxyServer {
  readonly #url: string;
  readonly #token: string | undefined;
  readonly #network: Network;
  #paths: Promise<Readonly<Record<string, string>>> | undefined;

  constructor(url: string, token: string | undefined, network: Network) {
    this.#url = url.replace(/\/*$/, "/").replace(/\/api\/$/, "/");
    this.#token = token;
    this.#network = network;
  }

  async role(name: string, wanted: string | undefined): Promise<Artifact> {
    const dot = name.lastIndexOf(".");
    if (dot < 0) throw this.#unknown(name);
    const roles = `${await this.#api("v1")}roles/`;
    const query = new URLSearchParams({ owner__username: name.slice(0, dot), name: name.slice(dot + 1) });
    const [found] = (await this.#ask(`${roles}?${query}`, rolesShape)).results;
    if (found === undefined) throw this.#unknown(name);
    const of = `${roles}${encodeURIComponent(found.id)}/versions/?page_size=1000`;
    const { results: known } = await this.#ask(of, roleVersionsShape);
    const newest = known
      .map((each) => each.name)
      .toSorted(compareLoose)
      .at(-1);
    const version = wanted ?? newest ?? found.github_branch ?? "master";
    const named = known.find((each) => each.name === version)?.download_url;
    const repository = [found.github_user, found.github_repo].map(encodeURIComponent).join("/");
    return {
      version,
      address:
        (named && new URL(named, this.#url).href) ||
        `https://github.com/${repository}/archive/${encodeURIComponent(version)}.tar.gz`,
    };
  }

  /** The newest that fits; one before a release only if it is asked for by name. */
  async collection(name: string, wanted = "*"): Promise<Artifact> {
    const base = `${await this.#api("v3")}collections/${name.replace(".", "/")}/versions/`;
    const known = await this.#versions(`${base}?limit=100`);
    if (known.length === 0) throw this.#unknown(name);
    const fitting = known.filter((version) => fits(version, wanted));
    const version = fitting.toSorted(compareSemantic).at(-1);
    if (version === undefined) {
      const newest = known.toSorted(compareSemantic).at(-1);
      throw failed(`find ${name} ${wanted}`, `${this.#url} has no such version; the newest is ${newest}`);
    }
    const found = await this.#ask(`${base}${encodeURIComponent(version)}/`, artifactShape);
    return {
      version,
      address: new URL(found.download_url, this.#url).href,
      sha256: found.artifact?.sha256,
    };
  }

  async #versions(first: string): Promise<string[]> {
    const found: string[] = [];
    let next: string | null | undefined = first;
    for (let page = 0; next != null && page < mostPages; page++) {
      const { data, results, links }: z.infer<typeof versionsShape> = await this.#ask(next, versionsShape);
      found.push(...(data ?? results ?? []).map(({ version }) => version));
      next = links?.next;
    }
    return found;
  }

  async #api(kind: "v1" | "v3"): Promise<string> {
    this.#paths ??= this.#ask("api/", apiShape).then(({ available_versions }) => available_versions);
    return `api/${(await this.#paths)[kind] ?? `${kind}/`}`;
  }

  async #ask<T>(path: string, shape: z.ZodType<T>): Promise<T> {
    const address = new URL(path, this.#url);
    // The token is for this server alone, wherever its answers point.
    const isOwn = address.origin === new URL(this.#url).origin;
    try {
      const signal = AbortSignal.any([this.#network.signal, AbortSignal.timeout(requestTimeoutMs)]);
      const headers =
        isOwn && this.#token !== undefined ? { Authorization: `Token ${this.#token}` } : undefined;
      const answer = await get(address, { env: this.#network.env, signal }, headers);
      if (answer.statusCode !== 404) return shape.parse(JSON.parse(await textOf(bodyOf(answer))));
      answer.destroy();
      return shape.parse({ results: [] });
    } catch (error) {
      this.#network.signal.throwIfAborted();
      const why =
        error instanceof z.ZodError ? "its answer is none of a Galaxy server" : networkReason(error);
      throw new ProvisionError({
        code: "transfer-failed",
        action: `ask ${address.origin}`,
        state: why,
        why: "names without an address are looked up at a Galaxy server",
        fix: "name another with --server URL, or write where it lies: git+https://…, or a .tar.gz",
      });
    }
  }

  #unknown(name: string): ProvisionError {
    return new ProvisionError({
      code: "unknown-role",
      action: `find ${name}`,
      state: `${this.#url} does not know it`,
      why: "a role is AUTHOR.NAME there, a collection NAMESPACE.NAME",
    });
  }
}

async function textOf(answer: Readable): Promise<string> {
  let text = "";
  for await (const part of answer.setEncoding("utf8")) {
    text += part;
    if (text.length > mostCharacters) throw new Error(`it says more than ${mostCharacters} characters`);
  }
  return text;
}

/** `>=1.2.0,<2`; `*` is any release. */
export function fits(version: string, wanted: string): boolean {
  const isRelease = !version.includes("-");
  return wanted.split(",").every((part) => {
    const [, operator = "", limit = ""] = /^\s*([<>=!]*)\s*(.*?)\s*$/.exec(part) ?? [];
    if (limit === "*" || limit === "") return isRelease;
    const order = compareSemantic(version, limit);
    if (operator === "" || operator === "=" || operator === "==") return order === 0;
    if (operator === "!=") return order !== 0;
    const isBeyond = operator.startsWith(">") ? order > 0 : order < 0;
    return (isRelease || wanted.includes("-")) && (isBeyond || (operator.endsWith("=") && order === 0));
  });
}
