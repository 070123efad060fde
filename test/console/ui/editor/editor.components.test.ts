// @vitest-environment happy-dom
/** The app form's fields, the JSON editor and saving, in each of their states. */
import { h } from "preact";
import { useState } from "preact/hooks";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import type { JsonObject } from "../../../../src/console/shared/definition.ts";
import type { Violation } from "../../../../src/console/ui/api/call-api.ts";
import { AppForm } from "../../../../src/console/ui/editor/app-form.tsx";
import { discardDraft, loadDraft, storeDraft } from "../../../../src/console/ui/editor/drafts.ts";
import { EditAppPage, NewAppPage } from "../../../../src/console/ui/editor/editor.tsx";
import { routeOf } from "../../../../src/console/ui/route.ts";
import { ago, ErrorResponse, findControl, linkOf, pageText, press } from "../page-driver.ts";
import {
  actAndFlush,
  advanceTime,
  clickOn,
  never,
  queryAll,
  rerender,
  show,
  texts,
  typeInto,
} from "../render-component.ts";

const field = async (name: string) => (await findControl(name)) as HTMLTextAreaElement;

describe("the app form", () => {
  async function form(begun: JsonObject, violations: readonly Violation[] = []) {
    const held = { definition: begun, change: (_next: JsonObject): void => undefined };
    const Form = () => {
      [held.definition, held.change] = useState(begun);
      return h(AppForm, { isNew: true, draft: { ...held, violations } });
    };
    await show(h(Form, null));
    return held;
  }
  const bridge = [{ mode: "container/bridge" }];

  test.each<[string, JsonObject, string, string, JsonObject]>([
    [
      "setting an image keeps a custom command",
      { cmd: "x" },
      "Docker image",
      "a",
      { cmd: "x", container: { docker: { image: "a" }, type: "DOCKER" } },
    ],
    [
      "setting an image keeps the container type",
      { container: { type: "MESOS" } },
      "Docker image",
      "a",
      { container: { type: "MESOS", docker: { image: "a" } } },
    ],
    [
      "an empty port list creates no port mappings",
      { portDefinitions: [] },
      "Network",
      "container/bridge",
      { networks: bridge },
    ],
    [
      "a network that is named keeps its name",
      { networks: [{ name: "a" }] },
      "Network",
      "container",
      { networks: [{ name: "a", mode: "container" }] },
    ],
    [
      "a bridge has no name",
      { networks: [{ mode: "container", name: "a" }] },
      "Network",
      "container/bridge",
      { networks: bridge },
    ],
    ["a blank number field is removed", { mem: 1 }, "Memory per instance (MB)", " ", {}],
    [
      "only the edited one of two values changes",
      { env: { A: "1", B: "2" } },
      "Value of B",
      "3",
      { env: { A: "1", B: "3" } },
    ],
  ])(
    "typing in a field updates the app's JSON definition (case: %s)",
    async (_what, before, name, value, after) => {
      const held = await form(before);
      await typeInto(name, value);
      expect(held.definition).toStrictEqual(after);
    },
  );

  test.each<[string, string, JsonObject]>([
    ["Name", "a", { containerPort: 80, servicePort: 1, name: "a" }],
    ["Name", "b", { containerPort: 0, hostPort: 0, servicePort: 1, name: "b" }],
    ["Service port", "2", { containerPort: 0, hostPort: 0, servicePort: 2, name: "a" }],
  ])(
    "switching to the host network and back restores a port mapping only if it was not edited (field: %s; typed: %s; result: %j)",
    async (name, value, port) => {
      const held = await form({
        networks: bridge,
        container: { portMappings: [{ containerPort: 80, servicePort: 1, name: "a" }] },
      });
      await typeInto("Network", "host");
      await typeInto(name, value);
      await typeInto("Network", "container/bridge");
      expect(held.definition).toStrictEqual({ networks: bridge, container: { portMappings: [port] } });
    },
  );

  const within = (legend: string) =>
    queryAll("fieldset").filter((set) => set.firstChild?.textContent === legend);
  const check = (fields: JsonObject) => ({ healthChecks: [fields] });
  const mapping = (fields: JsonObject) => ({ networks: bridge, container: { portMappings: [fields] } });

  test.each<[string, JsonObject, Record<string, string>, JsonObject]>([
    [
      "General",
      {},
      {
        ID: "/a",
        Command: "b",
        Instances: "0",
        "CPUs per instance": "2",
        "Memory per instance (MB)": "3",
        "Disk per instance (MB)": "4",
      },
      { id: "/a", cmd: "b", instances: 0, cpus: 2, mem: 3, disk: 4 },
    ],
    [
      "Upgrade strategy",
      {},
      {
        "Minimum health capacity": "0.1",
        "Maximum over capacity": "0.2",
        "Deployment deadline (s)": "3",
        "Maximum failed instances": "4",
        "On failure": "hold",
      },
      {
        upgradeStrategy: {
          minimumHealthCapacity: 0.1,
          maximumOverCapacity: 0.2,
          deadlineSeconds: 3,
          maxFailures: 4,
          onFailure: "hold",
        },
      },
    ],
    [
      "Health checks",
      check({ protocol: "MESOS_HTTPS" }),
      {
        "Port index": "1",
        Path: "/a",
        "Grace period (s)": "2",
        "Interval (s)": "3",
        "Timeout (s)": "4",
        "Max consecutive failures": "5",
      },
      check({
        protocol: "MESOS_HTTPS",
        portIndex: 1,
        path: "/a",
        gracePeriodSeconds: 2,
        intervalSeconds: 3,
        timeoutSeconds: 4,
        maxConsecutiveFailures: 5,
      }),
    ],
    [
      "Health checks",
      { healthChecks: [{}, {}] },
      { Protocol: "COMMAND", Command: "up" },
      { healthChecks: [{ protocol: "COMMAND", command: { value: "up" } }, {}] },
    ],
    [
      "Ports",
      { portDefinitions: [{}] },
      { "Service port": "1", Protocol: "udp,tcp", Name: "a" },
      { portDefinitions: [{ port: 1, protocol: "udp,tcp", name: "a" }] },
    ],
    [
      "Ports",
      mapping({}),
      { "Container port": "1", "Host port": "2", "Service port": "3", Protocol: "udp", Name: "a" },
      mapping({ containerPort: 1, hostPort: 2, servicePort: 3, protocol: "udp", name: "a" }),
    ],
    [
      "Volumes",
      { container: { volumes: [{}] } },
      { "Container path": "/a", "Host path": "/b", Access: "RW" },
      { container: { volumes: [{ containerPath: "/a", hostPath: "/b", mode: "RW" }] } },
    ],
  ])(
    "each field of the %s section updates the definition (initially %j), and displays the typed value",
    async (legend, before, typed, after) => {
      const held = await form(before);
      const fieldOf = (name: string) => {
        const label = [...(within(legend)[0]?.querySelectorAll("label") ?? [])].find(
          (one) => one.textContent === name,
        );
        return label?.nextElementSibling as HTMLInputElement;
      };
      for (const [name, value] of Object.entries(typed))
        await actAndFlush(() => {
          const input = Object.assign(fieldOf(name), { value });
          for (const type of ["input", "change", "blur"]) input.dispatchEvent(new Event(type));
        });
      expect(held.definition).toStrictEqual(after);
      expect(Object.keys(typed).map((name) => fieldOf(name).value)).toEqual(Object.values(typed));
    },
  );

  test("offers Marathon's values, each with a readable label", async () => {
    await form({ container: { volumes: [{}] }, portDefinitions: [{}] });
    expect(
      queryAll<HTMLOptionElement>("option").map(({ value, textContent }) => `${value}: ${textContent}`),
    ).toEqual([
      ...["host: host", "container/bridge: bridge (mapped ports)", "container: named network"],
      ...["RW: read and write", "RO: read only", "tcp: TCP", "udp: UDP", "udp,tcp: both"],
      ...["rollback: roll back", "hold: hold (leave as is)", "suspend: suspend the app"],
    ]);
  });

  test.each<[string, JsonObject, JsonObject]>([
    ["Ports", { portDefinitions: [{}] }, { portDefinitions: [{}, { port: 0, protocol: "tcp" }] }],
    ["Ports", { networks: bridge }, mapping({ containerPort: 80, hostPort: 0, protocol: "tcp" })],
    [
      "Volumes",
      { container: {} },
      { container: { volumes: [{ containerPath: "/data", hostPath: "/data", mode: "RW" }] } },
    ],
    ["Health checks", {}, check({ protocol: "HTTP", path: "/", portIndex: 0 })],
  ])(
    "the Add button of the %s list adds an item with working defaults to the definition %j",
    async (legend, before, after) => {
      const held = await form(before);
      await clickOn(`Add to ${legend}`);
      expect(held.definition).toStrictEqual(after);
    },
  );

  test.each<[JsonObject, string, JsonObject]>([
    [
      mapping({ containerPort: 80 }),
      "host",
      { networks: [{ mode: "host" }], portDefinitions: [{ port: 0 }] },
    ],
    [
      { portDefinitions: [{}] },
      "container/bridge",
      mapping({ containerPort: 0, hostPort: 0, servicePort: 0 }),
    ],
  ])(
    "a port without a service port in %j gets a dynamic one when the network mode changes to %s",
    async (before, mode, after) => {
      const held = await form(before);
      await typeInto("Network", mode);
      expect(held.definition).toStrictEqual(after);
    },
  );

  test("the command field grows with its lines and points out existing args, and lists and selects show their validation errors", async () => {
    const violations = ["/env", "/networks(0)/mode", "/healthChecks", "/cmd", "/mem"].map((path) => ({
      path,
      errors: [path],
    }));
    await form({ cmd: "a\nb" }, violations);
    expect(texts(".wrong").filter(Boolean)).toEqual([
      "/cmd",
      "/mem",
      "/networks(0)/mode",
      "/env",
      "/healthChecks",
    ]);
    expect((await field("Command")).getAttribute("rows")).toBe("2");
    await rerender(
      h(AppForm, {
        isNew: true,
        draft: { definition: { args: ["a"] }, change: () => undefined, violations: [] },
      }),
    );
    expect(texts(".wide span")).toEqual([
      'leave empty: this app uses args (edit them in the JSON tab): ["a"]',
    ]);
  });

  test("selects the first option for an unset field, and mentions args only if there are any", async () => {
    await form({ args: [] });
    expect([(await field("Network")).value, (await field("On failure")).value]).toEqual(["host", "rollback"]);
    expect(texts(".wide span")).toEqual(["run by /bin/sh"]);
  });

  test("preselects the app's network mode, and does not flag two variables with the same value as duplicates", async () => {
    await form({ networks: bridge, env: { A: "1", B: "1" } });
    expect([(await field("Network")).value, texts(".wrong").join("")]).toEqual(["container/bridge", ""]);
  });

  test("keeps a number as typed until its field loses focus, and accepts a quoted number", async () => {
    await form({ cpus: 1, mem: "64" });
    await typeInto("CPUs per instance", "0.");
    const cpus = await field("CPUs per instance");
    expect([
      cpus.value,
      (await field("Memory per instance (MB)")).value,
      queryAll("[aria-invalid=true]"),
    ]).toEqual(["0.", "64", []]);
    await actAndFlush(() => cpus.dispatchEvent(new Event("blur")));
    expect(cpus.value).toBe("0");
  });

  test("asks for a health check's port index, unless the check uses a port number", async () => {
    const held = await form({ healthChecks: [{ protocol: "TCP" }] });
    const labels = [];
    for (const port of [{}, { port: 1 }, {}, { portIndex: 0 }, {}] as JsonObject[]) {
      await actAndFlush(() => held.change({ healthChecks: [{ protocol: "TCP", ...port }] }));
      labels.push(...texts("label").filter((text) => text.startsWith("Port ")));
    }
    expect(labels).toEqual(["index", "number", "number", "index", "index"].map((by) => `Port ${by}`));
  });

  test("environment values that are not strings are read-only, and env or labels that are not a map show no rows", async () => {
    const held = await form({ env: { A: { secret: "a" }, B: "b" }, labels: null });
    const values = () =>
      queryAll<HTMLTextAreaElement>(".pair textarea").map(({ value, disabled }) => [value, disabled]);
    expect(values()).toEqual([
      ['{"secret":"a"}', true],
      ["b", false],
    ]);
    await actAndFlush(() => held.change({ env: "ab", labels: ["a"] }));
    expect(values()).toEqual([]);
  });

  test("does not flag two empty names as duplicates", async () => {
    const held = await form({ env: { A: "1" } });
    for (const _ of [1, 2]) await clickOn("Add to Environment");
    expect([queryAll(".pair").length, texts(".wrong").join(""), held.definition]).toEqual([
      3,
      "",
      { env: { A: "1" } },
    ]);
    expect(document.activeElement).toBe(document.body);
  });

  test("removes the chosen item, and keeps focus on the list's Add button", async () => {
    const held = await form({ env: { A: "1" }, healthChecks: [{ path: "/1" }, { path: "/2" }] });
    const add = await findControl("Add to Environment");
    add.focus();
    for (const name of ["Add to Environment", "Add to Environment", "Remove A"]) await clickOn(name);
    expect([queryAll(".pair").length, document.activeElement === add]).toEqual([2, true]);
    await clickOn("Remove 1 of Health checks");
    expect(held.definition).toEqual({ healthChecks: [{ path: "/2" }] });
  });

  test("shows a validation error at its field, in place of the hint", async () => {
    const violations = [
      { path: "/id", errors: ["too long", "taken"] },
      { path: "/healthChecks(1)/timeoutSeconds", errors: ["too short"] },
    ];
    await form({ healthChecks: [{}, {}] }, violations);
    expect([texts(".field .wrong"), texts(".item:nth-of-type(2) .wrong")]).toEqual([
      ["too long; taken", "too short"],
      ["too short"],
    ]);
  });
});

describe("the JSON editor", () => {
  async function json(text: string, answers = {}) {
    const visitor = await show(h(NewAppPage, { marathon: "" }), answers);
    await clickOn("JSON");
    const area = await field("App JSON");
    const opened = [document.activeElement === area, area.selectionStart, area.selectionEnd];
    await typeInto("App JSON", text);
    document.execCommand = (_name, _shown, inserted = "") => {
      area.setRangeText(inserted, area.selectionStart, area.selectionEnd, "end");
      return area.dispatchEvent(new Event("input"));
    };
    return { ...visitor, area, opened };
  }
  const hint = () => queryAll(".hints").map(({ className, textContent }) => `${className}: ${textContent}`);

  test.each([
    [0, "{}", "16", "hints quiet: Ctrl-Enter saves"],
    [20, "{", "21", "hints wrong: Line 21: close brace expected"],
    [50, '{"cm', "40", "hints quiet: Tab completes cmd"],
  ])(
    "the editor grows with its text and shows a hint (empty lines: %i; text: %s; rows: %s; hint's class and text: %s)",
    async (empty, text, rows, said) => {
      const { area, opened } = await json(`${"\n".repeat(empty)}${text}`);
      expect([opened, area.getAttribute("rows"), hint()]).toEqual([[true, 0, 0], rows, [said]]);
    },
  );

  test.each<[string, KeyboardEventInit, boolean, string, number]>([
    ["Tab", {}, false, '{"cmd": ""', 0],
    ["Tab", { shiftKey: true }, true, '{"cm', 1],
    ["d", {}, true, '{"cm', 1],
    ["ArrowUp", {}, true, '{"cm', 0],
    ["ArrowLeft", {}, true, '{"cm', 0],
  ])(
    "only a plain Tab completes a partial word (key %s, modifiers %j)",
    async (key, more, goesOn, text, offered) => {
      const { area } = await json('{"cm');
      await actAndFlush(() => expect(press(key, more)).toBe(goesOn));
      expect([area.value, queryAll(".hints button").length]).toEqual([text, offered]);
    },
  );

  test.each<[string, (area: HTMLElement) => Promise<void>, string]>([
    ["Tab accepts the first", () => actAndFlush(() => press("Tab")), '{"cmd": ""}'],
    ["a click accepts the clicked one", () => clickOn("cpus"), '{"cpus": }'],
    [
      "a click in the text accepts none",
      (area) => actAndFlush(() => area.dispatchEvent(new Event("pointerdown"))),
      '{"c}',
    ],
  ])("when several completions are offered in the middle of the text, %s", async (_what, choose, text) => {
    const { area } = await json('{"c}');
    area.setSelectionRange(3, 3);
    await actAndFlush(() => area.dispatchEvent(new Event("input")));
    expect(texts(".hints button")).toEqual(["cmd", "cpus", "container", "constraints"]);
    await choose(area);
    expect([area.value, texts(".hints button")]).toEqual([text, []]);
  });

  test("inserts a clicked completion with the caret between its quotes, and lets Tab move focus if there is no completion", async () => {
    const { area } = await json('{"cm');
    expect(queryAll(".hints button")[0]?.getAttribute("tabindex")).toBe("-1");
    area.blur();
    await clickOn("cmd");
    expect([area.value, area.selectionStart, area.selectionEnd, document.activeElement === area]).toEqual([
      '{"cmd": ""',
      9,
      9,
      true,
    ]);
    expect(press("Tab")).toBe(true);
  });

  test.each([
    ["x", "x", 0],
    ["\nx", "x", 0],
    ["{\nx\n}", "x", 0],
    ['{"a":\n}', "}", 0],
    [`{${"\n".repeat(9)}  x`, "  x", 50],
  ])(
    "the invalid JSON %j is not saved, and its faulty line %j is selected and scrolled into view",
    async (text, line, top) => {
      const { area, changes } = await json(text);
      Object.defineProperty(area, "scrollHeight", { value: 10 * text.split("\n").length });
      area.blur();
      await clickOn("Create");
      expect([
        area.value.slice(area.selectionStart, area.selectionEnd),
        area.scrollTop,
        document.activeElement === area,
        changes,
      ]).toEqual([line, top, true, []]);
    },
  );

  test('shows "Invalid JSON" only on the JSON tab, and a field error on the form', async () => {
    await json("{}", {
      "POST /v2/apps": new ErrorResponse(400, {
        message: "Invalid JSON",
        details: [{ path: "/mem", errors: ["no number"] }],
      }),
    });
    await clickOn("Create");
    expect(texts("#refusal p:first-child")).toEqual(["Invalid JSON"]);
    await clickOn("Form");
    expect(texts("#refusal p:first-child")).toEqual(["Some fields have invalid values"]);
    await clickOn("Discard draft");
    expect([texts("#refusal"), loadDraft("new"), (await field("ID")).value]).toEqual([
      [],
      undefined,
      "/hello",
    ]);
  });
});

test("each app has its own draft, kept in session storage", async () => {
  await show(null);
  for (const name of ["/a", "/b"]) storeDraft(name, { text: name, begun: "b", version: "v", at: 1 });
  discardDraft("/a");
  expect([loadDraft("/a"), loadDraft("/b"), sessionStorage.length]).toEqual([
    undefined,
    { text: "/b", begun: "b", version: "v", at: 1 },
    1,
  ]);
});

describe("the app editor", () => {
  const web = { id: "/web", mem: 1, instances: 2, version: ago(100) };
  const editor = (id = "web") => h(EditAppPage, { route: routeOf(`#/edit/${id}`), marathon: "" });
  let hours = 0;
  async function edit(more = {}) {
    const answers: Record<string, unknown> = { "/v2/apps/web": { app: web }, ...more };
    const visitor = await show(null, answers);
    // Move the clock past anything that an earlier test has cached.
    hours += 1;
    vi.setSystemTime(Date.now() + hours * 3_600_000);
    await rerender(editor());
    return { ...visitor, answers };
  }
  const put = (body: object) => `PUT /v2/apps/web?partialUpdate=false&force=false ${JSON.stringify(body)}`;

  test("starts from the app's current definition, not a cached one", async () => {
    const { answers } = await edit();
    await rerender(null);
    await advanceTime(1);
    answers["/v2/apps/web"] = { app: { ...web, mem: 9 } };
    await rerender(editor());
    expect((await field("Memory per instance (MB)")).value).toBe("9");
  });

  test.each<[string, KeyboardEventInit, number, string]>([
    ["Enter", { metaKey: true }, 1, "#/app/web"],
    ["Enter", {}, 0, "#/here"],
    ["s", { ctrlKey: true }, 0, "#/here"],
    ["Escape", {}, 0, "#/app/web"],
  ])(
    "the key %s with the modifiers %j sends %i save requests and leaves the browser at %s",
    async (key, more, count, place) => {
      const { changes } = await edit();
      await typeInto("Memory per instance (MB)", "5");
      (await findControl("Command")).focus();
      await actAndFlush(() => press(key, more));
      expect([changes, location.hash, loadDraft("/web") === undefined]).toEqual([
        Array(count).fill(put({ id: "/web", mem: 5, instances: 2 })),
        place,
        count === 1,
      ]);
    },
  );

  test("fetches the app again before and after saving it", async () => {
    const { reads } = await edit();
    await clickOn("Save");
    expect(reads).toEqual(Array(3).fill("/v2/apps/web"));
  });

  test("disables Save while saving, and does not navigate on submit", async () => {
    await edit({ "PUT /v2/apps/web": never });
    await actAndFlush(() =>
      expect(queryAll("form")[0]?.dispatchEvent(new Event("submit", { cancelable: true }))).toBe(false),
    );
    expect(texts("button:disabled")).toEqual(["Save"]);
  });

  test.each([
    ["web/", 1, []],
    [
      "/copy",
      0,
      ["You are editing /web, but the JSON has the ID /copy. To copy an app, paste its JSON into New app."],
    ],
  ])(
    "saves only under the app's own id: the id %s in the JSON causes %i save requests",
    async (id, count, said) => {
      const { changes } = await edit();
      await clickOn("JSON");
      await typeInto("App JSON", JSON.stringify({ id }));
      await clickOn("Save");
      expect([changes, texts("#refusal")]).toEqual([Array(count).fill(put({ id, instances: 2 })), said]);
    },
  );

  test("does not treat a temporarily unreadable app as destroyed", async () => {
    const { answers, changes } = await edit();
    answers["GET /v2/apps/web"] = new ErrorResponse(503, { message: "No leader" });
    await clickOn("Save");
    expect(changes).toHaveLength(1);
  });

  test("overwrites concurrent changes only after warning about each of them", async () => {
    const { answers, changes } = await edit();
    await typeInto("Memory per instance (MB)", "5");
    await typeInto("Instances", "5");
    for (const [age, change, warning] of [
      [2, { mem: 9 }, "mem."],
      [1, { mem: 9, instances: 9 }, "mem, instances."],
    ] as const) {
      answers["/v2/apps/web"] = { app: { ...web, ...change, version: ago(age) } };
      await clickOn("Save");
      expect([changes, pageText()]).toEqual([
        [],
        expect.stringContaining(`overwrites the changes to ${warning}`),
      ]);
    }
    await clickOn("Save");
    expect(changes).toEqual([put({ id: "/web", mem: 5, instances: 5 })]);
  });

  test.each([
    ["0", 7, 0],
    ["", 7, 7],
  ])(
    "saving uses the typed instance count, or the app's current count if the field is empty (typed %j, changed by someone else to %i, saved %i)",
    async (typed, theirs, instances) => {
      const { answers, changes } = await edit();
      await typeInto("Instances", typed);
      answers["/v2/apps/web"] = { app: { ...web, instances: theirs, version: ago(1) } };
      await advanceTime(5_000);
      expect(pageText()).toContain(
        typed === "" ? "Saving keeps those changes." : "overwrites the changes to instances.",
      );
      await clickOn("Save");
      expect(JSON.parse(changes[0]?.split(" ")[2] ?? "")).toEqual({ id: "/web", mem: 1, instances });
    },
  );

  test("after a draft is discarded, saving keeps the changes that someone else made since", async () => {
    const { answers, changes } = await edit();
    await typeInto("Memory per instance (MB)", "5");
    await clickOn("Discard draft");
    answers["/v2/apps/web"] = { app: { ...web, mem: 9, version: ago(1) } };
    await clickOn("Save");
    expect(changes).toEqual([put({ id: "/web", mem: 9, instances: 2 })]);
  });

  test("accepts a nested id with leading and trailing slashes as the app's own", async () => {
    const { changes } = await edit({ "/v2/apps/a/b": { app: { ...web, id: "/a/b/" } } });
    await rerender(null);
    await rerender(editor("a/b"));
    await clickOn("Save");
    expect(changes).toEqual([expect.stringContaining("PUT /v2/apps/a/b?")]);
  });

  test("cancels a deployment that blocks a new app only on request", async () => {
    const locked = { "POST /m/v2/apps": new ErrorResponse(409, { deployments: [] }) };
    const { changes } = await show(h(NewAppPage, { marathon: "/m" }), locked);
    await clickOn("Create");
    expect([texts("#refusal p"), await linkOf("Cancel")]).toEqual([
      ["A deployment is in progress for this app."],
      "#/apps",
    ]);
    await clickOn("Cancel the deployment and save");
    const body = '{"id":"/hello","cmd":"sleep 1000","cpus":0.1,"mem":32,"instances":1}';
    expect(changes).toEqual([`POST /m/v2/apps ${body}`, `POST /m/v2/apps?force=true ${body}`]);
  });

  test.each([
    [
      { details: [{ path: "/mem", errors: ["a", "b"] }] },
      ["Some fields have invalid values", "line 3 /mem a; b"],
    ],
    [{}, ["No"]],
  ])(
    "a failed save shows Marathon's field errors, or else its message: the response %j is shown as %j",
    async (body, said) => {
      await edit({ "PUT /v2/apps/web": new ErrorResponse(400, { message: "No", ...body }) });
      await clickOn("Save");
      expect(texts("#refusal p")).toEqual(said);
    },
  );

  test("saves a draft without merging if the draft records no version that it started from", async () => {
    const { changes } = await edit();
    await rerender(null);
    storeDraft("/web", { text: '{"mem": 5}' });
    await rerender(editor());
    expect(texts("[role=alert]")).toEqual([]);
    await clickOn("Save");
    expect(changes).toEqual([put({ mem: 5, instances: 2 })]);
  });
});

test("the new-app editor's fields are editable, and have spell checking off because they may hold secrets", async () => {
  // Browsers have this property, but happy-dom does not.
  Object.assign(HTMLElement.prototype, { spellcheck: true });
  onTestFinished(() => void Reflect.deleteProperty(HTMLElement.prototype, "spellcheck"));
  await show(h(NewAppPage, { marathon: "" }));
  await clickOn("Add to Environment");
  for (const tab of ["Form", "JSON"]) {
    await clickOn(tab);
    const fields = queryAll<HTMLInputElement>("input:not([inputmode]), textarea");
    expect(new Set(fields.map(({ spellcheck, readOnly }) => spellcheck || readOnly))).toEqual(
      new Set([false]),
    );
    expect(texts("[aria-selected=true]")).toEqual([tab]);
  }
});
