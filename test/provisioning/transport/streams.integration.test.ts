import { describe } from "vitest";
import { usualShell } from "../host/shells.ts";
import { testStreams } from "./streams-in-shell.ts";

describe(`streams into ${usualShell.name}`, () => testStreams(usualShell));
