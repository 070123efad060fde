/** Converts ansible.cfg strings to booleans, numbers, lists and paths. */

import { existsSync } from "node:fs";
import { homedir } from "node:os";
import { dirname, resolve } from "node:path";
import { fileAndLine, ProvisionError } from "../../base/errors/errors.ts";
import { expandHome } from "../../base/files/expand-home.ts";
import { expandVariables } from "../../base/text/expand-variables.ts";
import { unquote } from "../parsing/split-key-values.ts";
import { installedAnsible, installedAnsibleVersion } from "../python-compat/installed-ansible.ts";
import {
  type AnsibleVersion,
  newestRelease,
  oldestSupportedAnsibleMinor,
  parseAnsibleVersion,
} from "../vars/ansible-version.ts";
import { isFalseString, isTrue } from "../vars/is-true.ts";
import type { ConfigSetting } from "./ansible-config-file.ts";
import type { ConfigIo } from "./config-io.ts";

/** Safety settings, which a typo must not turn off. */
const safetySettings = /\.(?:host_key_checking|no_log|startup_delays)$/;

/** Typed access to the settings. Paths are relative to the file that contains them. */
export class ConfigValues {
  readonly #values: ReadonlyMap<string, ConfigSetting>;
  readonly #io: ConfigIo;

  constructor(values: ReadonlyMap<string, ConfigSetting>, io: ConfigIo) {
    this.#values = values;
    this.#io = io;
  }

  has(key: string): boolean {
    return this.#values.has(key);
  }

  text(key: string): string | undefined {
    return this.#values.get(key)?.text || undefined;
  }

  /** Preserves an empty value, for a setting whose default is not empty. */
  textOrEmpty(key: string): string | undefined {
    return this.#values.get(key)?.text;
  }

  words(key: string): readonly string[] {
    return this.items(key).flatMap((item) => item.match(/\S+/g) ?? []);
  }

  /** User names or UIDs, restricted to characters that need no shell quoting. */
  users(key: string): readonly string[] {
    const users = this.words(key);
    if (users.every((user) => /^\w[\w.@$-]*$/.test(user))) return users;
    throw this.#bad(key, "the value must be a list of user names or UIDs", "deploy, www-data");
  }

  /** Reads a list setting. Splits only at commas, and drops empty items. */
  items(key: string): readonly string[] {
    return this.itemsWithEmpty(key).filter((item) => item !== "");
  }

  /** Splits at commas and keeps empty items. A setting that is present but empty has one empty item. */
  itemsWithEmpty(key: string): readonly string[] {
    const { text, asList = text } = this.#values.get(key) ?? {};
    return (asList?.split(",") ?? []).map((item) => unquote(item.trim()));
  }

  patterns(key: string): readonly RegExp[] {
    try {
      return this.items(key).map((item) => new RegExp(item));
    } catch (error) {
      if (!(error instanceof SyntaxError)) throw error;
      throw this.#bad(key, "the value must be a list of regular expressions", "^README, \\.tf$");
    }
  }

  /**
   * Reads a boolean. Ansible takes any unrecognized value for false, even `true # why`, because only `;` starts an
   * inline comment. That is an error here, except for safety settings, which then count as true.
   */
  flag(key: string, otherwise: boolean): boolean {
    const { text = "", span } = this.#values.get(key) ?? {};
    if (text === "" || span === undefined) return otherwise;
    if (isFalseString(text)) return false;
    const isGuard = safetySettings.test(key);
    const hasInlineComment = /^[^;]*\s#/.test(span.sourceLine ?? "");
    if (isTrue(text) && (isGuard || !hasInlineComment)) return true;
    if (!isGuard)
      throw isTrue(text)
        ? this.#bad(key, "Ansible reads a value with a # comment after it as false", `${text} ; comment`)
        : this.#bad(key, "the value must be true or false", otherwise ? "false" : "true");
    const place = span.file.startsWith("$") ? span.file : fileAndLine(span);
    this.#io.stderr(
      `${place}: ${key.slice(key.indexOf(".") + 1)} is not a boolean and is treated as true, the safer value (use true or false)\n`,
    );
    return true;
  }

  choice<T extends string>(key: string, choices: readonly T[]): T | undefined {
    const text = this.text(key);
    const chosen = choices.find((each) => each === text);
    if (text === undefined || chosen !== undefined) return chosen;
    throw this.#bad(key, `the value must be one of ${choices.join(", ")}`, choices[0]);
  }

  /** Undefined if the key is unset, or is `auto` and Ansible is not installed. */
  ansibleVersion(key: string): AnsibleVersion | undefined {
    const text = this.text(key);
    if (text === undefined) return undefined;
    if (text === "auto")
      return parseAnsibleVersion(installedAnsibleVersion(installedAnsible(this.#io.env).ansible) ?? "");
    const version = parseAnsibleVersion(text);
    if (version !== undefined && version.minor >= oldestSupportedAnsibleMinor) return version;
    throw this.#bad(
      key,
      `the value must be auto, or an ansible-core version from 2.${oldestSupportedAnsibleMinor} on (see ansible --version)`,
      newestRelease,
    );
  }

  number(key: string, min = 1): number | undefined {
    const text = this.text(key);
    if (text === undefined) return undefined;
    if (!/^\d+$/.test(text) || Number(text) < min)
      throw this.#bad(key, `the value must be an integer of at least ${min}`, min === 0 ? "1" : "10");
    return Number(text);
  }

  path(key: string): string | undefined {
    return this.paths(key, /$^/)[0];
  }

  paths(key: string, separator: RegExp): readonly string[] {
    const setting = this.#values.get(key);
    if (setting === undefined) return [];
    const base = setting.span.file.startsWith("$") ? this.#io.cwd : dirname(setting.span.file);
    const home = this.#io.env["HOME"] ?? homedir();
    const paths = setting.text
      .split(separator)
      .map((each) => each.trim())
      .filter((each) => each !== "")
      .map((each) => resolve(base, expandHome(this.#expanded(each), home)));
    const isHostList = key === "defaults.inventory" && setting.text.endsWith(",") && !paths.some(existsSync);
    return isHostList ? [setting.text] : paths;
  }

  /** Expands `$NAME` from the environment, and Ansible's `{{ CWD }}` for the current directory. */
  #expanded(path: string): string {
    return expandVariables(path.replace(/\{\{\s*(?:CWD|PWD)\s*\}\}/g, this.#io.cwd), this.#io.env);
  }

  #bad(key: string, why: string, good = "…"): ProvisionError {
    const { text = "", span } = this.#values.get(key) ?? {};
    const name = key.slice(key.indexOf(".") + 1);
    return new ProvisionError({
      code: "bad-config",
      action: "read the configuration",
      state: `${name} is "${text}"`,
      span,
      why,
      fix: `set ${name} = ${good}, or remove the line`,
    });
  }
}
