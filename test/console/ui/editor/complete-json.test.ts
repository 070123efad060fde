import { expect, test } from "vitest";
import type { Json } from "../../../../src/console/shared/definition.ts";
import { appFieldSamples } from "../../../../src/console/ui/editor/app-field-samples.ts";
import { completionsAt } from "../../../../src/console/ui/editor/complete-json.ts";
import { parseAppUpdate } from "../../../../src/scheduler/marathon/model/parse/parse-app.ts";

/** `|` marks the caret. Returns the resulting text for each available completion. */
function completed(marked: string): readonly string[] {
  const caret = marked.indexOf("|");
  const text = marked.replace("|", "");
  const all = completionsAt(text, caret);
  return all.map(({ from, to, text: inserted, caret: at }) => {
    const written = `${inserted.slice(0, at)}|${inserted.slice(at)}`;
    return `${text.slice(0, from)}${written}${text.slice(to)}`;
  });
}

test.each([
  ['{"cpu|', ['{"cpus": |']],
  ["{ cm|\n}", ['{ "cmd": "|"\n}']],
  ['{"id": "/a", "healthC|"}', ['{"id": "/a", "healthChecks": [{|}]}']],
  ['{"cm|": "x"}', ['{"cmd"|: "x"}']],
  ['{"cpus": 1, "cp|"}', []],
  ['{"cpus|": 1}', []],
  ['{"cmd": "cpu|"}', []],
  ['{"cmd"|: 1}', []],
  ['{"healthChecks": [{"pro|"}]}', ['{"healthChecks": [{"protocol": "|"}]}']],
  ['{"healthChecks": [{}, {"protocol": "comm|"}]}', ['{"healthChecks": [{}, {"protocol": "COMMAND"|}]}']],
  ['{"container": {"docker": {"privileged": t|}}}', ['{"container": {"docker": {"privileged": true|}}}']],
  ['{"env": {"cpu|"}}', []],
  ["|", []],
])("completing %s at the caret (|) gives %j", (text, expected) => {
  expect(completed(text)).toEqual(expected);
});

test("a very long value in env does not stall completion after it", () => {
  const key = "a".repeat(300_000);
  expect(completed(`{"env": {"KEY": "${key}"}, "cp|"}`)).toEqual([`{"env": {"KEY": "${key}"}, "cpus": |}`]);
});

/** Returns an example for each alternative value in turn, leaving all other fields unchanged. */
function examplesOf(word: Json): readonly Json[] {
  if (typeof word === "string") return word.split("|");
  if (typeof word !== "object" || word === null) return [word];
  if (Array.isArray(word)) {
    const [first = 0] = word as readonly Json[];
    return typeof first === "object" && !Array.isArray(first)
      ? examplesOf(first).map((one) => [one])
      : [word];
  }
  // The kinds of volume exclude each other, and so do cmd and args.
  const fields = Object.entries(word);
  const choices = ["hostPath", "persistent", "groupVolume", "external", "secret", "cmd", "args"].filter(
    (key) => key in word,
  );
  if (choices.length > 1)
    return choices.flatMap((choice) =>
      examplesOf(
        Object.fromEntries(
          fields.filter(([key]) =>
            choices.includes(key)
              ? key === choice
              : !(choice === "secret" ? ["mode"] : ["fileMode", "owner"]).includes(key),
          ),
        ),
      ),
    );
  const first = Object.fromEntries(
    Object.entries(word).map(([name, value]) => [name, examplesOf(value)[0] ?? 0]),
  );
  return [
    first,
    ...Object.entries(word).flatMap(([name, value]) =>
      examplesOf(value)
        .slice(1)
        .map((other) => ({ ...first, [name]: other })),
    ),
  ];
}

test("Marathon accepts every field and value that completion offers", () => {
  const warnings: string[] = [];
  for (const [name, word] of Object.entries(appFieldSamples))
    for (const example of examplesOf(word)) parseAppUpdate({ [name]: example }, warnings);
  expect(warnings).toEqual([]);
});

test.each([
  ["a word at the very beginning of a line", '{"id": "/a",\n"inst|"}', ['{"id": "/a",\n"instances": |}']],
  ["the caret within a word", '{"ins|tancez": 1}', ['{"instances"|: 1}']],
  ["an unquoted word before a quoted one", '{cm|"id": "/a"}', ['{"cmd": "|""id": "/a"}']],
  ["a quote that is not closed yet", '{"cm|}', ['{"cmd": "|"}']],
  ["a complete word that is a prefix of a longer one", '{"healthChecks": [{"protocol": "HTTP|"}]}', []],
  ["a key inside a number field", '{"cpus": {"to|"}}', []],
  ["a key inside a string field", '{"cmd": {"|"}}', []],
  ["a key directly inside a list field", '{"args": {"|"}}', []],
  ["a key under an unknown key", '{"mine": {"own": {"cm|"}}}', []],
  ["a free-form string value", '{"cmd": "ex|"}', []],
  ["a value that is a number", '{"cpus": 1|}', []],
  [
    "a key that is set on the app but not yet on its health check",
    '{"path": 1, "healthChecks": [{"pat|"}]}',
    ['{"path": 1, "healthChecks": [{"path": "|"}]}'],
  ],
  ["a key that the health check already has", '{"healthChecks": [{"path": "/", "pat|"}]}', []],
])("completion inserts only what fits at the caret: %s", (_what, text, expected) => {
  expect(completed(text)).toEqual(expected);
});

test.each([
  ['{\n"cmd": "a\n,\n"id": "/a", "inst|"\n}', ["instances"]],
  ['{\n"killSelection": "a OLD|\n}', []],
  ['{"cpus": 1, |}', []],
  ['{"ances|"}', []],
  ['{"CP|"}', ["cpus"]],
  ['{"|"}', ["id", "cmd", "args", "user", "env", "instances", "cpus", "mem"]],
  ['{"requirePorts": f|}', ["false"]],
  ['{"networks": [{"mode": "container/|"}]}', ["container/bridge"]],
])("the text %j, with the caret at |, is offered the completions %j", (marked, words) => {
  expect(completionsAt(marked.replace("|", ""), marked.indexOf("|")).map(({ word }) => word)).toEqual(words);
});

test.each([
  ['{"constr|"}', '{"constraints": [["|"]]}'],
  ['{"upgr|"}', '{"upgradeStrategy": {|}}'],
  ['{"cm|" : "x"}', '{"cmd"| : "x"}'],
  ['{"cm|", "id": "x"}', '{"cmd": "|", "id": "x"}'],
])(
  "completing a field name at the caret (|) in %s adds the syntax that its value needs: %s",
  (text, expected) => expect(completed(text)).toEqual([expected]),
);

test("completion offers every app field, each with its value type", () => {
  const shapeOf = (word: Json): string => {
    if (Array.isArray(word)) return `[${shapeOf(word[0])}]`;
    if (typeof word === "string") return word.includes("|") ? `=${word}` : "'";
    if (typeof word !== "object" || word === null) return typeof word === "boolean" ? "?" : "";
    return `{${Object.entries(word)
      .map(([name, value]) => name + shapeOf(value))
      .join(" ")}}`;
  };
  const port = "name' protocol=tcp|udp|udp,tcp labels{}";
  expect(shapeOf(appFieldSamples)).toBe(
    [
      "{id' cmd' args['] user' env{} instances cpus mem resourceLimits{cpus mem} disk gpus",
      "container{type=DOCKER|MESOS docker{image' forcePullImage? privileged? pullConfig{secret'} parameters[{key' value'}]}",
      `volumes[{containerPath' hostPath' mode=RW|RO persistent{size} groupVolume{name' subPath' noCopy?} external{name' provider' options{}} secret' fileMode' owner'}] portMappings[{containerPort hostPort servicePort ${port} networkNames[']}]}`,
      `networks[{mode=host|container/bridge|container name' labels{}}] portDefinitions[{port ${port}}] requirePorts?`,
      "healthChecks[{protocol=HTTP|HTTPS|TCP|COMMAND|MESOS_HTTP|MESOS_HTTPS|MESOS_TCP path' portIndex port command{value'}",
      "gracePeriodSeconds intervalSeconds timeoutSeconds maxConsecutiveFailures delaySeconds ignoreHttp1xx?}]",
      "readinessChecks[{name' protocol=HTTP|HTTPS path' portName' intervalSeconds timeoutSeconds httpStatusCodesForReady[] preserveLastResponse?}]",
      "upgradeStrategy{minimumHealthCapacity maximumOverCapacity deadlineSeconds maxFailures onFailure=rollback|hold|suspend drainSeconds canary{instances holdSeconds}}",
      "unreachableStrategy{inactiveAfterSeconds expungeAfterSeconds} restartPolicy=always|on-failure|never runToCompletion? autoscale{min max cpus requests shrinkAfterSeconds} killSelection=YOUNGEST_FIRST|OLDEST_FIRST",
      "constraints[[']] dependencies['] fetch[{uri' extract? executable? cache? destPath'}] labels{} acceptedResourceRoles[']",
      "backoffSeconds backoffFactor maxLaunchDelaySeconds taskKillGracePeriodSeconds role'",
      "secrets{} internal? groupNetwork? preDeploy{cmd' args['] timeoutSeconds cpus mem resourceLimits{cpus mem}}}",
    ].join(" "),
  );
});
