/** A module that is nowhere to be had: only the task that reaches it fails, and says what to install. */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { z } from "zod";
import type { Refusal } from "../../base/refusal.ts";
import { defineControllerModule } from "../module-kit/define-module.ts";
import type { AnyModule } from "../module-kit/module.ts";
import type { ForeignPlaces } from "./places.ts";

export const missingModule = (name: string, gone: string | undefined, places: ForeignPlaces): AnyModule =>
  refusingModule(name, whyMissing(name, gone, places));

export const lacksAnsible = (need: string): Refusal => ({
  refused: `${need}, which is not installed`,
  fix: "apt-get install ansible",
});

export function refusingModule(name: string, missing: Refusal): AnyModule {
  return defineControllerModule({
    kind: "controller",
    name,
    summary: "A module that is not installed.",
    args: z.record(z.string(), z.any()),
    example: "",
    missing,
    run: () => ({ result: { msg: missing.refused }, failed: true, fix: missing.fix }),
  });
}

function whyMissing(name: string, gone: string | undefined, places: ForeignPlaces): Refusal {
  if (gone !== undefined) return { refused: `module "${name}" has been removed: ${gone}` };
  const [namespace = "", collection, module] = name.split(".");
  const isCore = module === undefined || namespace === "ansible";
  if (places.ansible === undefined && isCore)
    return {
      refused: `module "${name}" is not built in, and no Ansible is installed to take it from`,
      fix: "apt-get install ansible",
    };
  if (module === undefined)
    return {
      refused: `module "${name}" is neither built in nor installed`,
      fix: `put it into library/${name}.py beside the playbook, or install its collection: provision galaxy collection install NAME`,
    };
  const full = `${namespace}.${collection}`;
  const folder = places.collections
    .map((each) => join(each, namespace, collection ?? ""))
    .find((each) => existsSync(each));
  if (folder !== undefined) return { refused: `collection "${full}" in ${folder} has no module "${name}"` };
  const besides = places.ansible === undefined ? "; its modules need Ansible: apt-get install ansible" : "";
  return {
    refused: `module "${name}" is not installed`,
    fix: `provision galaxy collection install ${full}${besides}`,
  };
}
