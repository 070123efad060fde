/** Plays and tasks in one line, for the rows of tables. */
import { type PlaybookRun, shown } from "../../support/run-playbook.ts";

/** A task that shows this word. */
export const say = (word: string | number, more = ""): string => `{debug: {msg: "${word}"}, ${more}}`;

/** A play without facts, in one line. */
export const play = (rest: string, hosts = "all"): string =>
  `- {hosts: ${hosts}, gather_facts: false, ${rest}}\n`;

/** "a1 b1": who showed what. */
export const said = (ran: PlaybookRun): string => shown(ran).join(" ").replaceAll(": ", "");

/** A task that needs no host, and notifies these handlers. */
export const notify = (names: string, more = ""): string =>
  `{set_fact: {n: 1}, changed_when: true, notify: ${names}, ${more}}`;
