/** Reads `container.docker.build` in app files, and replaces it with the built image. Pure. */

import { dirname, resolve } from "node:path";
import { compact } from "../../base/data/compact.ts";
import { isJsonObject, type JsonObject } from "../../base/data/json.ts";
import type { SourceNode } from "../../provisioning/parsing/node.ts";
import { entryOf, keyText } from "../../provisioning/parsing/to-plain.ts";
import { absoluteId } from "../../scheduler/marathon/model/path-id.ts";
import type { FileDefinition } from "../operations/apps/app-file.ts";
import { invalidAppError } from "../operations/apps/bad-app.ts";
import type { BuildSpec } from "./build-spec.ts";

export interface AppBuild {
  readonly appId: string;
  readonly spec: BuildSpec;
}

const keys = ["context", "dockerfile", "args", "target", "platforms"];

const at = (node: SourceNode | undefined, key: string): SourceNode | undefined =>
  node?.kind === "map" ? entryOf(node, key) : undefined;

export function buildsIn({ kind, id, node }: Omit<FileDefinition, "json">, cwd: string): readonly AppBuild[] {
  if (kind === "group")
    return (["app", "group"] as const).flatMap((kind) => {
      const list = at(node, `${kind}s`);
      return (list?.kind === "list" ? list.items : []).flatMap((node) => {
        const own = at(node, "id");
        return buildsIn(
          { kind, id: absoluteId(own?.kind === "scalar" ? String(own.value ?? "") : "", id), node },
          cwd,
        );
      });
    });
  const docker = at(at(node, "container"), "docker");
  const build = at(docker, "build");
  if (build === undefined) return [];
  if (at(docker, "image") !== undefined)
    throw invalidAppError(
      build.span,
      `${id} has both "build" and "image"`,
      "a built image is named automatically",
      "remove one of them",
    );
  return [{ appId: id, spec: specOf(build, dirname(resolve(cwd, node.span.file))) }];
}

function specOf(build: SourceNode, directory: string): BuildSpec {
  const stray =
    build.kind === "map" ? build.entries.find(({ key }) => !keys.includes(keyText(key))) : undefined;
  if (stray !== undefined)
    throw invalidAppError(
      stray.key.span,
      `unknown field "${keyText(stray.key)}" in "build"`,
      `the fields are ${keys.join(", ")}`,
    );
  const [context, dockerfile, args, target, platforms] = keys.map((key) => at(build, key));
  if (args !== undefined && args.kind !== "map")
    throw invalidAppError(args.span, '"args" must be a mapping', undefined, 'args: {VERSION: "1.2"}');
  if (platforms !== undefined && platforms.kind !== "list")
    throw invalidAppError(
      platforms.span,
      '"platforms" must be a list',
      undefined,
      "platforms: [linux/arm64]",
    );
  const path =
    build.kind === "map" ? ((context && textOf(context, "context")) ?? ".") : textOf(build, "build");
  return {
    context: /^(\w+:\/\/|git@)/.test(path) ? path : resolve(directory, path),
    ...compact({
      dockerfile: dockerfile && textOf(dockerfile, "dockerfile"),
      args:
        args &&
        Object.fromEntries(args.entries.map(({ key, value }) => [keyText(key), textOf(value, keyText(key))])),
      target: target && textOf(target, "target"),
      platforms: platforms?.items.map((item) => textOf(item, "platforms")),
    }),
  };
}

/** Rejects other numbers, because YAML reads the version 3.10 as 3.1. */
function textOf(node: SourceNode, field: string): string {
  if (
    node.kind === "scalar" &&
    (typeof node.value === "string" || (Number.isInteger(node.value) && !node.float))
  )
    return String(node.value);
  const fix = node.kind === "scalar" && node.value !== null ? "quote the value" : undefined;
  throw invalidAppError(node.span, `"${field}" must be a string`, undefined, fix);
}

/** `images` has the reference for each app that has a build or a pinned image. */
export function withImages(
  { kind, id, json }: Omit<FileDefinition, "node">,
  images: ReadonlyMap<string, { readonly reference: string }>,
): JsonObject {
  if (kind === "app") {
    const [container, image] = [json["container"], images.get(id)?.reference];
    if (image === undefined || !isJsonObject(container) || !isJsonObject(container["docker"])) return json;
    const { build: _build, ...docker } = container["docker"];
    return { ...json, container: { ...container, docker: { ...docker, image } } };
  }
  const members = (["app", "group"] as const).flatMap((kind) => {
    const list = json[`${kind}s`];
    const filled = (one: JsonObject): JsonObject =>
      withImages({ kind, id: absoluteId(String(one["id"] ?? ""), id), json: one }, images);
    return Array.isArray(list)
      ? [[`${kind}s`, list.map((one) => (isJsonObject(one) ? filled(one) : one))]]
      : [];
  });
  return { ...json, ...Object.fromEntries(members) };
}
