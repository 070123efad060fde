import { describe } from "vitest";
import { usualShell } from "../host/shells.ts";
import { testFrames, testLogins } from "./frames-in-shell.ts";

describe(`frames in ${usualShell.name}`, () => testFrames(usualShell));
testLogins();
