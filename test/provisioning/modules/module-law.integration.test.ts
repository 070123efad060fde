/** Other shells, and the slow modules, are in module-law.slow.test.ts. */
import { describe } from "vitest";
import { isSlowModule, testLaw } from "./law-in-shell.ts";

describe("under dash", () => testLaw(["dash"], (module) => !isSlowModule(module)));
