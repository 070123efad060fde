import {
  chmodSync,
  chownSync,
  lchownSync,
  mkdirSync,
  mkdtempSync,
  realpathSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, describe, expect, onTestFinished, test } from "vitest";
import { type AnsibleConfig, readAnsibleConfig } from "../../../src/provisioning/config/ansible-config.ts";
import { type CapturedIo, capturedIo } from "../../support/captured-io.ts";

const root = realpathSync(mkdtempSync(join(tmpdir(), "provision-config-")));
const home = join(root, "home");
const work = join(root, "work");
mkdirSync(home);
mkdirSync(work);
afterAll(() => rmSync(root, { recursive: true }));

interface Given {
  readonly cfg?: string;
  readonly env?: Readonly<Record<string, string>>;
}

function read({ cfg, env = {} }: Given): { config: AnsibleConfig; io: CapturedIo } {
  const io = capturedIo({ cwd: work, env: { HOME: home, ...env } });
  const file = join(work, "ansible.cfg");
  if (cfg !== undefined) writeFileSync(file, cfg);
  try {
    return { config: readAnsibleConfig(io), io };
  } finally {
    rmSync(file, { force: true });
  }
}

/** Each row: section, key, environment variable, written value, expected config. */
const settings: readonly (readonly [string, string, string, string, Partial<AnsibleConfig>])[] = [
  ["defaults", "inventory", "ANSIBLE_INVENTORY", "a.ini,~/b", { inventory: [`${work}/a.ini`, `${home}/b`] }],
  ["defaults", "inventory", "ANSIBLE_INVENTORY", "h1,h2,", { inventory: ["h1,h2,"] }],
  ["defaults", "roles_path", "ANSIBLE_ROLES_PATH", "r:/opt/r", { rolesPath: [`${work}/r`, "/opt/r"] }],
  ["defaults", "collections_paths", "ANSIBLE_COLLECTIONS_PATHS", "c", { collectionsPath: [`${work}/c`] }],
  [
    "defaults",
    "roles_path",
    "ANSIBLE_ROLES_PATH",
    "$HOME/r:{{CWD}}/s",
    { rolesPath: [`${home}/r`, `${work}/s`] },
  ],
  [
    "defaults",
    "filter_plugins",
    "ANSIBLE_FILTER_PLUGINS",
    "f",
    { plugins: { filter: [`${work}/f`], test: [], lookup: [] } },
  ],
  [
    "defaults",
    "test_plugins",
    "ANSIBLE_TEST_PLUGINS",
    "t",
    { plugins: { filter: [], test: [`${work}/t`], lookup: [] } },
  ],
  [
    "defaults",
    "lookup_plugins",
    "ANSIBLE_LOOKUP_PLUGINS",
    "l",
    { plugins: { filter: [], test: [], lookup: [`${work}/l`] } },
  ],
  ["defaults", "hostfile", "ANSIBLE_HOSTS", "old.ini", { inventory: [`${work}/old.ini`] }],
  [
    "defaults",
    "collections_path",
    "ANSIBLE_COLLECTIONS_PATH",
    "c:d",
    { collectionsPath: [`${work}/c`, `${work}/d`] },
  ],
  ["defaults", "library", "ANSIBLE_LIBRARY", "m", { library: [`${work}/m`] }],
  ["defaults", "playbook_dir", "ANSIBLE_PLAYBOOK_DIR", "p", { playbookDir: `${work}/p` }],
  ["defaults", "module_utils", "ANSIBLE_MODULE_UTILS", "u", { moduleUtils: [`${work}/u`] }],
  ["defaults", "vars_plugins", "ANSIBLE_VARS_PLUGINS", "v", { varsPlugins: [`${work}/v`] }],
  [
    "defaults",
    "vars_plugins_enabled",
    "ANSIBLE_VARS_ENABLED",
    "host_group_vars, b",
    { enabledVarsPlugins: ["host_group_vars", "b"] },
  ],
  ["defaults", "verbosity", "ANSIBLE_VERBOSITY", "2", { verbosity: 2 }],
  ["defaults", "poll_interval", "ANSIBLE_POLL_INTERVAL", "0", { pollSeconds: 0 }],
  [
    "inventory",
    "host_pattern_mismatch",
    "ANSIBLE_HOST_PATTERN_MISMATCH",
    "error",
    { patternMismatch: "error" },
  ],
  ["inventory", "unparsed_is_failed", "ANSIBLE_INVENTORY_UNPARSED_FAILED", "yes", { neededInventory: "any" }],
  [
    "inventory",
    "any_unparsed_is_failed",
    "ANSIBLE_INVENTORY_ANY_UNPARSED_IS_FAILED",
    "yes",
    { neededInventory: "named" },
  ],
  ["inventory", "export", "ANSIBLE_INVENTORY_EXPORT", "yes", { exportsInventory: true }],
  [
    "privilege_escalation",
    "become_allow_same_user",
    "ANSIBLE_BECOME_ALLOW_SAME_USER",
    "yes",
    { becomesSameUser: true },
  ],
  ["defaults", "ansible_managed", "", "by {file}", { ansibleManaged: "by {file}" }],
  ["defaults", "executable", "ANSIBLE_EXECUTABLE", "/bin/bash", { shellExecutable: "/bin/bash" }],
  ["defaults", "interpreter_python", "ANSIBLE_PYTHON_INTERPRETER", "/py", { pythonInterpreter: "/py" }],
  ["defaults", "error_on_undefined_vars", "ANSIBLE_ERROR_ON_UNDEFINED_VARS", "no", { allowsUndefined: true }],
  [
    "provision",
    "ansible_version",
    "PROVISION_ANSIBLE_VERSION",
    "2.20",
    { release: "2.20", ansibleVersion: { minor: 20, revision: 0 } },
  ],
  ["provision", "startup_delays", "PROVISION_STARTUP_DELAYS", "false", { skipsStartupDelays: true }],
  ["defaults", "jinja2_native", "ANSIBLE_JINJA2_NATIVE", "yes", { jinja2Native: true }],
  ["defaults", "retry_files_enabled", "ANSIBLE_RETRY_FILES_ENABLED", "yes", { writesRetryFile: true }],
  [
    "defaults",
    "retry_files_save_path",
    "ANSIBLE_RETRY_FILES_SAVE_PATH",
    "r",
    { retryDirectory: `${work}/r` },
  ],
  ["defaults", "any_errors_fatal", "ANSIBLE_ANY_ERRORS_FATAL", "True", { anyErrorsFatal: true }],
  ["defaults", "no_log", "ANSIBLE_NO_LOG", "True", { noLog: true }],
  ["defaults", "hash_behaviour", "ANSIBLE_HASH_BEHAVIOUR", "merge", { mergesMaps: true }],
  ["defaults", "inject_facts_as_vars", "ANSIBLE_INJECT_FACT_VARS", "no", { hidesFactVars: true }],
  ["defaults", "private_role_vars", "ANSIBLE_PRIVATE_ROLE_VARS", "yes", { hidesRoleVars: true }],
  ["defaults", "duplicate_dict_key", "ANSIBLE_DUPLICATE_YAML_DICT_KEY", "error", { duplicateKeys: "error" }],
  ["defaults", "strategy", "ANSIBLE_STRATEGY", "free", { strategy: "free" }],
  [
    "defaults",
    "error_on_missing_handler",
    "ANSIBLE_ERROR_ON_MISSING_HANDLER",
    "False",
    { allowsMissingHandlers: true },
  ],
  ["defaults", "task_timeout", "ANSIBLE_TASK_TIMEOUT", "7", { taskTimeoutSeconds: 7 }],
  [
    "defaults",
    "force_valid_group_names",
    "ANSIBLE_TRANSFORM_INVALID_GROUP_CHARS",
    "always",
    { inventoryOptions: { validGroupNames: true } },
  ],
  [
    "inventory",
    "ignore_extensions",
    "ANSIBLE_INVENTORY_IGNORE",
    "~, '.gpg'",
    { inventoryOptions: { ignoredEndings: ["~", ".gpg"] } },
  ],
  [
    "inventory",
    "ignore_patterns",
    "ANSIBLE_INVENTORY_IGNORE_REGEX",
    "^old hosts,tf$",
    { inventoryOptions: { ignoredPatterns: [/^old hosts/, /tf$/] } },
  ],
  ["defaults", "gathering", "ANSIBLE_GATHERING", "explicit", { gathersExplicitly: true }],
  ["defaults", "gathering", "ANSIBLE_GATHERING", "smart", { gathersOnce: true }],
  ["defaults", "facts_modules", "ANSIBLE_FACTS_MODULES", "smart, rack", { factsModules: ["smart", "rack"] }],
  ["defaults", "remote_user", "ANSIBLE_REMOTE_USER", "bob", { remoteUser: "bob" }],
  ["defaults", "remote_user", "ANSIBLE_REMOTE_USER", "bob ; not alice", { remoteUser: "bob" }],
  ["defaults", "remote_port", "ANSIBLE_REMOTE_PORT", "2222", { remotePort: 2222 }],
  ["defaults", "private_key_file", "ANSIBLE_PRIVATE_KEY_FILE", "~/k", { privateKeyFile: `${home}/k` }],
  [
    "defaults",
    "vault_password_file",
    "ANSIBLE_VAULT_PASSWORD_FILE",
    "pw",
    { vaultPasswordFile: `${work}/pw` },
  ],
  [
    "defaults",
    "vault_identity_list",
    "ANSIBLE_VAULT_IDENTITY_LIST",
    "a@x, b@y",
    { vaultIds: ["a@x", "b@y"] },
  ],
  ["defaults", "vault_identity", "ANSIBLE_VAULT_IDENTITY", "a", { usualVaultId: "a" }],
  ["defaults", "vault_encrypt_identity", "ANSIBLE_VAULT_ENCRYPT_IDENTITY", "a", { encryptVaultId: "a" }],
  ["url_lookup", "agent", "ANSIBLE_LOOKUP_URL_AGENT", "a", { urlLookup: { http_agent: "a" } }],
  ["defaults", "vault_id_match", "ANSIBLE_VAULT_ID_MATCH", "yes", { matchesVaultIds: true }],
  ["defaults", "ask_vault_pass", "ANSIBLE_ASK_VAULT_PASS", "yes", { askVaultPass: true }],
  ["defaults", "ask_pass", "ANSIBLE_ASK_PASS", "1", { askPass: true }],
  [
    "defaults",
    "connection_password_file",
    "ANSIBLE_CONNECTION_PASSWORD_FILE",
    "p",
    { passwordFile: `${work}/p` },
  ],
  [
    "defaults",
    "become_password_file",
    "ANSIBLE_BECOME_PASSWORD_FILE",
    "p",
    { becomePasswordFile: `${work}/p` },
  ],
  ["defaults", "transport", "ANSIBLE_TRANSPORT", "local", { connection: "local" }],
  ["defaults", "forks", "ANSIBLE_FORKS", "7", { forks: 7 }],
  ["defaults", "timeout", "ANSIBLE_TIMEOUT", "30", { timeoutSeconds: 30 }],
  ["ssh_connection", "timeout", "ANSIBLE_SSH_TIMEOUT", "31", { timeoutSeconds: 31 }],
  ["defaults", "host_key_checking", "ANSIBLE_HOST_KEY_CHECKING", "False", { hostKeyChecking: false }],
  ["ssh_connection", "host_key_checking", "ANSIBLE_SSH_HOST_KEY_CHECKING", "no", { hostKeyChecking: false }],
  ["defaults", "force_handlers", "ANSIBLE_FORCE_HANDLERS", "true", { forceHandlers: true }],
  ["privilege_escalation", "become", "ANSIBLE_BECOME", "on", { become: true }],
  ["privilege_escalation", "become_user", "ANSIBLE_BECOME_USER", "app", { becomeUser: "app" }],
  ["privilege_escalation", "become_method", "ANSIBLE_BECOME_METHOD", "su", { becomeMethod: "su" }],
  ["privilege_escalation", "become_exe", "ANSIBLE_BECOME_EXE", "sudo su -", { becomeExe: "sudo su -" }],
  ["privilege_escalation", "become_flags", "ANSIBLE_BECOME_FLAGS", "-H -E", { becomeFlags: "-H -E" }],
  ["privilege_escalation", "become_ask_pass", "ANSIBLE_BECOME_ASK_PASS", "t", { askBecomePass: true }],
  [
    "ssh_connection",
    "control_path",
    "ANSIBLE_SSH_CONTROL_PATH",
    "%(directory)s/%%h",
    { sshControlPath: "%(directory)s/%%h" },
  ],
  [
    "ssh_connection",
    "control_path_dir",
    "ANSIBLE_SSH_CONTROL_PATH_DIR",
    "/cp",
    { sshControlDirectory: "/cp" },
  ],
  ["ssh_connection", "ssh_args", "ANSIBLE_SSH_ARGS", "", { sshArguments: { ssh_args: "" } }],
  ["ssh_connection", "ssh_executable", "ANSIBLE_SSH_EXECUTABLE", "./w", { sshExecutable: "./w" }],
  ["ssh_connection", "ssh_args", "ANSIBLE_SSH_ARGS", "-o A=b", { sshArguments: { ssh_args: "-o A=b" } }],
  [
    "ssh_connection",
    "ssh_common_args",
    "ANSIBLE_SSH_COMMON_ARGS",
    "-4",
    { sshArguments: { ssh_common_args: "-4" } },
  ],
  [
    "ssh_connection",
    "ssh_extra_args",
    "ANSIBLE_SSH_EXTRA_ARGS",
    "-6",
    { sshArguments: { ssh_extra_args: "-6" } },
  ],
  ["defaults", "action_plugins", "ANSIBLE_ACTION_PLUGINS", "a", { actionPlugins: [`${work}/a`] }],
  ["galaxy", "server", "ANSIBLE_GALAXY_SERVER", "https://g.example", { galaxyServer: "https://g.example" }],
  ["galaxy", "ignore_certs", "ANSIBLE_GALAXY_IGNORE", "y", { galaxyIgnoresCerts: true }],
  ["defaults", "log_path", "ANSIBLE_LOG_PATH", "/var/a.log", { logPath: "/var/a.log" }],
  ["defaults", "show_custom_stats", "ANSIBLE_SHOW_CUSTOM_STATS", "y", { showsStats: true }],
  ["defaults", "force_color", "ANSIBLE_FORCE_COLOR", "y", { forcesColour: true }],
  ["defaults", "nocolor", "ANSIBLE_NOCOLOR", "y", { forbidsColour: true }],
  ["defaults", "display_ok_hosts", "ANSIBLE_DISPLAY_OK_HOSTS", "no", { hiddenStatuses: ["ok"] }],
  [
    "defaults",
    "display_skipped_hosts",
    "ANSIBLE_DISPLAY_SKIPPED_HOSTS",
    "no",
    { hiddenStatuses: ["skipped"] },
  ],
  [
    "defaults",
    "stdout_callback",
    "ANSIBLE_STDOUT_CALLBACK",
    "default",
    { callback: { layout: "ansible", hides: [] } },
  ],
  ["defaults", "module_name", "", "shell", { moduleName: "shell" }],
  ["ssh_connection", "usetty", "ANSIBLE_SSH_USETTY", "no", { sshUseTty: "no" }],
  ["ssh_connection", "sshpass_prompt", "ANSIBLE_SSHPASS_PROMPT", "phrase", { passwordPrompt: "phrase" }],
  ["ssh_connection", "pipelining", "ANSIBLE_PIPELINING", "yes", { pipelining: "yes" }],
  ["ssh_connection", "retries", "ANSIBLE_SSH_RETRIES", "3", { sshRetries: "3" }],
  ["provision", "trusted_users", "PROVISION_TRUSTED_USERS", "ops, 33", { trustedUsers: ["ops", "33"] }],
  ["docker_connection", "extra_cli_args", "", "--tls", { dockerArguments: "--tls" }],
  ["diff", "always", "ANSIBLE_DIFF_ALWAYS", "y", { diff: true }],
  ["tags", "run", "ANSIBLE_RUN_TAGS", "a,b", { tags: ["a", "b"] }],
  ["tags", "skip", "ANSIBLE_SKIP_TAGS", "c d", { skipTags: ["c d"] }],
  ["defaults", "fact_path", "ANSIBLE_FACT_PATH", "/f", { gatherDefaults: { factPath: "/f" } }],
  ["defaults", "async_dir", "ANSIBLE_ASYNC_DIR", "~/j", { variables: { ansible_async_dir: "~/j" } }],
  [
    "su_become_plugin",
    "password",
    "ANSIBLE_SU_PASS",
    "a #b",
    { becomeByMethod: { su: { password: "a #b" } } },
  ],
  [
    "defaults",
    "home",
    "ANSIBLE_HOME",
    "/h",
    { collectionsPath: ["/h/collections", "/usr/share/ansible/collections"] },
  ],
];

test("with a PKCS#11 provider, the SSH password is sent in response to the PIN prompt", () => {
  const { config } = read({ cfg: "[ssh_connection]\npkcs11_provider = a.so\n" });
  expect(config.passwordPrompt).toBe("Enter PIN for ");
});

describe.each(settings)(
  "the ansible.cfg setting %s.%s (environment variable $%s) with the value %j",
  (section, key, name, text, understood) => {
    test("is read from ansible.cfg", () => {
      const { config, io } = read({ cfg: `[colors]\nx = 1\n[${section}]\n${key.toUpperCase()}: ${text}\n` });
      expect(config).toMatchObject(understood);
      expect(io.errors()).toBe(`${work}/ansible.cfg: ignored settings: colors.x\n`);
    });

    test.skipIf(text.includes(";") || name === "")(
      "is read from the environment, which takes precedence",
      () => {
        const { config } = read({ cfg: `[${section}]\n${key} =\n`, env: { [name]: text } });
        expect(config).toMatchObject(understood);
      },
    );
  },
);

test("the fact cache uses the configured directory and expires after a day", () => {
  const { config } = read({ cfg: "[defaults]\nfact_caching = jsonfile\nfact_caching_connection = kept\n" });
  expect(config.factCache).toEqual({ folder: `${work}/kept`, prefix: "", keptMs: 86_400_000 });
  expect(config.file).toBe(`${work}/ansible.cfg`);
});

test("this file's settings table has a row for every supported setting", () => {
  // galaxy.test.ts covers the servers of server_list.
  const tried = [
    "factCache",
    "file",
    "galaxyServers",
    ...settings.flatMap(([, , , , understood]) => Object.keys(understood)),
  ];
  expect(Object.keys(read({}).config).filter((name) => !tried.includes(name))).toEqual([]);
});

const mistakes: readonly (readonly [string, string, string])[] = [
  ["[defaults]\nforks = many\n", "ansible.cfg:2", "an integer"],
  ["[defaults]\nforks = 1\nFORKS = 2\n", "ansible.cfg:3", "is set twice"],
  ["[inventory]\nignore_patterns = *.tf\n", "ansible.cfg:2", "regular expressions"],
  ["[defaults]\nbecome\n", "ansible.cfg:2", "neither a section nor a setting"],
];

describe("ansible.cfg", () => {
  test.each(mistakes)(
    "the invalid content %j is rejected, and the error points to file and line %s",
    (cfg, place, part) => {
      let thrown: unknown;
      try {
        read({ cfg });
      } catch (error) {
        thrown = error;
      }
      const { message, span, why } = thrown as {
        message: string;
        why?: string;
        span: { file: string; line: number };
      };
      expect(`${span.file}:${span.line}`).toBe(join(work, place));
      expect(`${message} ${why}`).toContain(part);
    },
  );

  test("is taken from $ANSIBLE_CONFIG, then the working directory, then ~/.ansible.cfg", () => {
    const user = (name: string): string => `[defaults]\nremote_user = "${name}"\n`;
    writeFileSync(join(home, ".ansible.cfg"), user("of-home"));
    writeFileSync(join(home, "ansible.cfg"), user("of-folder"));
    writeFileSync(join(home, "other.cfg"), user("other"));
    expect(read({}).config.remoteUser).toBe("of-home");
    expect(read({ cfg: user("here") }).config.remoteUser).toBe("here");
    const named = (path: string) => read({ cfg: user("here"), env: { ANSIBLE_CONFIG: path } });
    expect(named("../home/other.cfg").config.remoteUser).toBe("other");
    expect(named("../home").config.remoteUser).toBe("of-folder");
    expect(named("").config.remoteUser).toBe("here");
    expect(named("/dev/null").config.remoteUser).toBeUndefined();
    const missing = named("nowhere.cfg");
    expect(missing.config.remoteUser).toBe("here");
    expect(missing.io.errors()).toContain(`"${work}/nowhere.cfg" cannot be read: using ${work}/ansible.cfg`);
    rmSync(join(home, ".ansible.cfg"));
  });

  test("resolves paths relative to its own directory", () => {
    writeFileSync(join(home, "x.cfg"), "[defaults]\ninventory = hosts\n");
    expect(read({ env: { ANSIBLE_CONFIG: "../home/x.cfg" } }).config.inventory).toEqual([`${home}/hosts`]);
  });

  test("an ansible.cfg in a world-writable directory is ignored, with a warning", () => {
    chmodSync(work, 0o777);
    const { config, io } = read({ cfg: "[defaults]\nremote_user = mallory\n" });
    chmodSync(work, 0o755);
    expect(config.remoteUser).toBeUndefined();
    expect(io.errors()).toContain("directory is world-writable");
  });

  test("an ansible.cfg in a group-writable directory is read", () => {
    chmodSync(work, 0o775);
    const { config } = read({ cfg: "[defaults]\nremote_user = ann\n" });
    chmodSync(work, 0o755);
    expect(config.remoteUser).toBe("ann");
  });

  test("may have keys with dashes and dots, which are reported as ignored", () => {
    expect(read({ cfg: "[colors]\na-b.c = 1\n" }).io.errors()).toContain("ignored settings: colors.a-b.c\n");
  });

  test('gets a "did you mean" suggestion only for a similar key in the same section', () => {
    const { io } = read({ cfg: "[defaults]\nnocows = x\nrole_path = y\n" });
    expect(io.errors()).toContain("defaults.nocows, defaults.role_path (did you mean defaults.roles_path?)");
  });
});

test("unset settings default to Ansible's behavior", () => {
  expect(read({ cfg: "" }).config).toMatchObject({
    allowsUndefined: false,
    jinja2Native: false,
    urlLookup: {},
    anyErrorsFatal: false,
    allowsMissingHandlers: false,
    hidesRoleVars: false,
    factCache: undefined,
  });
});

test.each([
  ["[tags]\nrun = a,\n  b\nskip = c\n", { tags: ["a", "b"], skipTags: ["c"] }],
  ["[tags]\n  run = a\n  skip = c\n", { tags: ["a"], skipTags: ["c"] }],
  ["[tags]\nrun = a\n[defaults]\n  forks = 1\n", { tags: ["a"], forks: 1 }],
  ["[ssh_connection]\nssh_args = -o\n  A=b\n", { sshArguments: { ssh_args: "-o A=b" } }],
])("a line continues the previous one only if it is indented further: %j", (cfg, understood) => {
  expect(read({ cfg }).config).toMatchObject(understood);
});

test.each([
  ["fact_caching = jsonfile", undefined, ""],
  ["fact_caching_connection = kept", undefined, ""],
  [
    "fact_caching = redis\nfact_caching_connection = kept",
    undefined,
    expect.stringMatching(/^fact_caching = redis is ignored: .*ANSIBLE_CACHE_PLUGIN=jsonfile/),
  ],
  ["fact_caching = community.general.yaml\nfact_caching_connection = kept", 86_400_000, ""],
  [
    "fact_caching = jsonfile\nfact_caching_connection = kept\nfact_caching_timeout = 0",
    Number.POSITIVE_INFINITY,
    "",
  ],
])(
  "with the ansible.cfg lines %j, the fact cache's lifetime in ms is %s (undefined means no cache)",
  (lines, keptMs, errors) => {
    const { config, io } = read({ cfg: `[defaults]\n${lines}\n` });
    expect([config.factCache?.keptMs, io.errors()]).toEqual([keptMs, errors]);
  },
);

test("the error for an invalid value names its key and suggests a valid value", () => {
  expect(() => read({ cfg: "[defaults]\nforks = 0\n" })).toThrow(
    expect.objectContaining({ state: 'forks is "0"', fix: "set forks = 10, or remove the line" }),
  );
});

test.each<[string, Given["env"], object]>([
  [
    "[defaults]\nmodule_utils = /a:/b\naction_plugins = /c:/d\nvars_plugins = /e:/f",
    {},
    { moduleUtils: ["/a", "/b"], actionPlugins: ["/c", "/d"], varsPlugins: ["/e", "/f"] },
  ],
  [
    "[defaults]\nfilter_plugins = /a:/b\ntest_plugins = /c:/d\nlookup_plugins = /e:/f",
    {},
    { plugins: { filter: ["/a", "/b"], test: ["/c", "/d"], lookup: ["/e", "/f"] } },
  ],
  ["[defaults]\ninventory = /new\nhostfile = /old", {}, { inventory: ["/new"] }],
  [
    "[defaults]\ncollections_paths = /old\ncollections_path = /new",
    {},
    { collectionsPath: ["/new", "/old"] },
  ],
  [
    "[defaults]\nansible_managed = 'é#1;2'\n[tags]\nrun = a b",
    {},
    { ansibleManaged: "é#1;2", tags: ["a b"] },
  ],
  [
    "[defaults]\nhost_key_checking = no\n[ssh_connection]\nhost_key_checking = yes",
    {},
    { hostKeyChecking: true },
  ],
  [
    "[defaults]\nhash_behaviour = replace\ngathering = smart",
    {},
    { mergesMaps: false, gathersExplicitly: false },
  ],
  [
    "[defaults]\ninventory_ignore_extensions = .a\n[inventory]\nignore_extensions = .b",
    {},
    { inventoryOptions: { ignoredEndings: [".b"] } },
  ],
  ["[defaults]\nlibrary = own", { ANSIBLE_LIBRARY: "/env" }, { library: ["/env"] }],
  [
    "[galaxy]\nserver_list = a\n[galaxy_server.a]\ntoken = t",
    { ANSIBLE_GALAXY_SERVER_A_TOKEN: "env" },
    { galaxyServers: { a: { token: "env" } } },
  ],
  [
    "[defaults]\nansible_managed = a #1\n  b #2\n\n  # no\n  c ; d\nforks = 2 # e",
    {},
    { ansibleManaged: "a #1\nb #2\n\nc", forks: 2 },
  ],
  [
    "[ssh_connection]\nhost_key_checking = no",
    { ANSIBLE_HOST_KEY_CHECKING: "yes" },
    { hostKeyChecking: true },
  ],
  [
    "",
    { ANSIBLE_BECOME_PASS: "a", ANSIBLE_SU_PASS: "b" },
    { becomeByMethod: { sudo: { password: "a" }, su: { password: "b" } } },
  ],
  ["[defaults]\ntask_timeout = 0", {}, { taskTimeoutSeconds: undefined }],
  ["#\n;\n [defaults] ;\r\nremote_user = bob  #\r\nforks=12", {}, { remoteUser: "bob", forks: 12 }],
  ["[defaults]\nansible_managed = see [docs]", {}, { ansibleManaged: "see [docs]" }],
  ["[defaults]\nremote_user =\n  bob", { ANSIBLE_REMOTE_USER: "" }, { remoteUser: "bob" }],
  ["[defaults]\ncollections_path = /a", { ANSIBLE_COLLECTIONS_PATHS: "/b" }, { collectionsPath: ["/b"] }],
  ["[ssh_connection]\nssh_args = -F x", { ANSIBLE_SSH_ARGS: "" }, { sshArguments: { ssh_args: "" } }],
  ["[defaults]\ntimeout = 0", {}, { timeoutSeconds: 0 }],
  ["[defaults]\ntimeout = 5\n[ssh_connection]\ntimeout = 6", {}, { timeoutSeconds: 6 }],
  ["[defaults]\nlibrary = a : :b,", {}, { library: [`${work}/a`, `${work}/b,`] }],
  ["[defaults]\nprivate_key_file = a:b,c", {}, { privateKeyFile: `${work}/a:b,c` }],
  [`[defaults]\nlibrary = $AB/\${CD}/$NONE`, { AB: "x", CD: "y" }, { library: [`${work}/x/y/$NONE`] }],
  ["[defaults]\nlibrary = {{ PWD }}{{CWD}}", {}, { library: [work + work] }],
  ["[defaults]\nforce_valid_group_names = silently", {}, { inventoryOptions: { validGroupNames: true } }],
  ["[defaults]\nforce_valid_group_names = never", {}, { inventoryOptions: { validGroupNames: false } }],
  [
    "[defaults]\ninventory_ignore_extensions = .a\ninventory_ignore_patterns = b",
    {},
    { inventoryOptions: { ignoredEndings: [".a"], ignoredPatterns: [/b/] } },
  ],
  [
    "",
    {
      ANSIBLE_CACHE_PLUGIN: "ansible.builtin.jsonfile",
      ANSIBLE_CACHE_PLUGIN_CONNECTION: "kept",
      ANSIBLE_CACHE_PLUGIN_PREFIX: "of-",
      ANSIBLE_CACHE_PLUGIN_TIMEOUT: "1",
    },
    { factCache: { folder: `${work}/kept`, prefix: "of-", keptMs: 1000 } },
  ],
  [
    "[galaxy_server.a]\nurl = u\ntoken = t\nusername = n\npassword = p",
    { ANSIBLE_GALAXY_SERVER_LIST: "a" },
    { galaxyServers: { a: { url: "u", token: "t", username: "n", password: "p" } } },
  ],
  ["[defaults]\nforks = 3", { ANSIBLE_CONFIG: "~/../work" }, { forks: 3 }],
])(
  "the ansible.cfg %j with the environment %j is parsed into the settings %j, without warnings",
  (cfg, env, understood) => {
    const { config, io } = read({ cfg, env });
    expect([config, io.errors()]).toMatchObject([understood, ""]);
  },
);

test.each([
  ["yes TRUE on 1 y t", true],
  ["no FALSE off 0 n f", false],
])('each of the words "%s" is parsed as the boolean %s', (words, become) => {
  for (const word of words.split(" "))
    expect(read({ env: { ANSIBLE_BECOME: word } }).config.become).toBe(become);
});

test.each<[string, object]>([
  [
    " forks = 1\n\n forks = 2",
    { why: "it was first set on line 2", fix: "remove one of them", span: { line: 4, column: 1 } },
  ],
  [" a b = 1", { state: '"a b = 1" is neither a section nor a setting' }],
  ["= 1", { why: "each line must be [section] or name = value" }],
  ["[tags] run", { why: "each line must be [section] or name = value" }],
  ["forks = 1\nstray", { state: '"stray" is neither a section nor a setting' }],
  ["forks = 2x", { state: 'forks is "2x"' }],
  ["forks = x2", { state: 'forks is "x2"' }],
  [
    "inventory_ignore_patterns = (",
    { fix: "set inventory_ignore_patterns = ^README, \\.tf$, or remove the line" },
  ],
])("the ansible.cfg lines %j are rejected with the error details %j", async (lines, told) => {
  await expect(async () => read({ cfg: `[defaults]\n${lines}\n` })).rejects.toMatchObject({
    code: "bad-config",
    ...told,
  });
});

test("a key is ignored if it is in the wrong section, or if it only starts with the name of a known key", () => {
  const { io } = read({ cfg: "[tags]\nforks = 1\n[diff]\nrun = 1\n[galaxy_server.a]\nurls = u\n" });
  expect(io.errors()).toBe(
    `${work}/ansible.cfg: ignored settings: tags.forks, diff.run, galaxy_server.a.urls\n`,
  );
});

describe("the trusted_users setting of ansible.cfg", () => {
  const cfg = "[provision]\ntrusted_users = deploy\n";

  test("an empty environment variable clears the trusted users", () => {
    expect(read({ cfg, env: { PROVISION_TRUSTED_USERS: "" } }).config.trustedUsers).toEqual([]);
  });

  test.each([
    [0o666, []],
    [0o664, ["deploy"]],
  ])(
    "trusted_users is ignored in a world-writable file: the decimal mode %i gives the users %j",
    (mode, users) => {
      writeFileSync(join(work, "ansible.cfg"), cfg);
      chmodSync(join(work, "ansible.cfg"), mode);
      expect(read({}).config.trustedUsers).toEqual(users);
    },
  );

  test.runIf(process.getuid?.() === 0).each([
    [4321, []],
    [0, ["deploy"]],
  ])(
    "trusted_users is ignored if another user owns the symlink to the file: the owner UID %i gives the users %j",
    (uid, users) => {
      writeFileSync(join(root, "other.cfg"), cfg);
      symlinkSync("../other.cfg", join(work, "ansible.cfg"));
      lchownSync(join(work, "ansible.cfg"), uid, 0);
      expect(read({}).config.trustedUsers).toEqual(users);
    },
  );

  test.runIf(process.getuid?.() === 0).each([
    [{}, []],
    [{ ANSIBLE_CONFIG: "ansible.cfg" }, ["deploy"]],
    [{ SUDO_UID: "4321" }, ["deploy"]],
  ])(
    "trusted_users from another user's directory applies only if the file was chosen explicitly or that user ran sudo (environment: %j; users: %j)",
    (env, users) => {
      chownSync(work, 4321, 0);
      onTestFinished(() => chownSync(work, 0, 0));
      const { config, io } = read({ cfg, env });
      expect(config.trustedUsers).toEqual(users);
      expect(io.errors().includes("trusted_users is ignored")).toBe(users.length === 0);
    },
  );
});

test("settings that plugins read themselves are not reported as ignored", () => {
  const cfg =
    "[inventory]\ncache=1\ncache_plugin=jsonfile\n[cmdb]\nurl=x\n[default]\nforks=1\n[callback_a]\nb=1\n";
  expect(read({ cfg }).io.errors().replaceAll(`${work}/ansible.cfg: `, "")).toBe(
    "ignored settings: default.forks, callback_a.b\nsettings used only by plugins: cmdb.url\n",
  );
});

test.each<[Given, RegExp]>([
  [{ cfg: "[defaults]\nplugin_filters_cfg = f.yml" }, /^defaults.plugin_filters_cfg .* not blocked .*\n$/],
  [{ cfg: "[defaults]\nvars_plugins_enabled = sops" }, /is ignored: group_vars/],
  [{ env: { ANSIBLE_STRING_TYPE_FILTERS: "trim" } }, /^\$ANSIBLE_STRING_TYPE_FILTERS is ignored: a string/],
  [{ cfg: "[defaults]\njinja2_extensions = jinja2.ext.do, own.Tags" }, /ignored: custom Jinja2 extensions/],
  [{ cfg: "[defaults]\njinja2_extensions = jinja2.ext.do, jinja2.ext.loopcontrols" }, /^$/],
  [{ env: { ANSIBLE_CACHE_PLUGIN: "pickle" } }, /pickle is ignored: this cache/],
  [{ cfg: "[defaults]\nallow_unsafe_lookups = no\nstring_conversion_action = warn" }, /^$/],
  [{ cfg: "[defaults]\nenable_task_debugger = 1", env: { ANSIBLE_ENABLE_TASK_DEBUGGER: "0" } }, /^$/],
  [{ cfg: "[defaults]\naction_warnings = no" }, /ignored settings: defaults.action_warnings\n$/],
])("the ignored settings in %j produce a warning that matches %s", (given, told) => {
  expect(read(given).io.errors()).toMatch(told);
});

test.each([
  ["ask_pass = Ture", "set ask_pass = true, or remove the line"],
  ["jinja2_native = True # why", "set jinja2_native = True ; comment, or remove the line"],
])("the ansible.cfg line %j, which Ansible reads as false, is an error", (line, fix) => {
  expect(() => read({ cfg: `[defaults]\n${line}\n` })).toThrow(expect.objectContaining({ fix }));
});

test.each([
  ["vault_encrypt_salt = s", {}, /salt .* ignored: vault encryption/],
  ["jinja2_native = True ; see #1", { jinja2Native: true }, /^$/],
  ["jinja2_native = no # why", { jinja2Native: false }, /^$/],
  ["host_key_checking = ture", { hostKeyChecking: true }, /treated as true/],
  ["no_log = true # always", { noLog: true }, /^$/],
  ["ansible_managed =\n  by us", { ansibleManaged: "\nby us" }, /^$/],
])(
  "the ansible.cfg line %j is parsed into the settings %j, with a warning if it looks like a mistake",
  (line, expected, said) => {
    const { config, io } = read({ cfg: `[defaults]\n${line}\n` });
    expect(config).toMatchObject(expected);
    expect(io.errors()).toMatch(said);
  },
);
