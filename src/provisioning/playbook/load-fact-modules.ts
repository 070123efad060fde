/** The modules that `facts_modules` names, as tasks. Which they are, each host says when its play begins. */
import { ErrorCollector, type Span } from "../../base/errors.ts";
import { fromJson } from "../source/from-json.ts";
import type { LoadContext } from "./load-context.ts";
import type { Statement } from "./model.ts";

export function loadFactModules(names: readonly string[], span: Span, context: LoadContext): Statement[] {
  const tasks = names
    .map((name) => name.replace(/^ansible\.legacy\./, ""))
    // The facts of setup are gathered where something uses them.
    .filter((name) => name !== "smart" && context.options.catalogue.resolve(name) !== "setup")
    .map((name) => ({ name: `Gathering facts: ${name}`, action: name, tags: ["always"] }));
  const errors = new ErrorCollector();
  const statements = context.loadStatements("facts_modules", fromJson(tasks, span), { ...context, errors });
  errors.throwIfAny();
  return statements;
}
