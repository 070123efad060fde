import { describe } from "vitest";
import { testQuestions } from "./questions-in-shell.ts";
import { usualShell } from "./shells.ts";

describe(`questions in ${usualShell.name}`, () => testQuestions(usualShell));
