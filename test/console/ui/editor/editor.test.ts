// @vitest-environment happy-dom
/** Editing an app, as a form and as JSON. */
import { describe, expect, onTestFinished, test, vi } from "vitest";
import {
  ago,
  click,
  ErrorResponse,
  eventually,
  fill,
  findControl,
  linkOf,
  pageText,
  press,
  visit,
  waitForNoText,
  waitForRows,
  waitForText,
} from "../page-driver.ts";
import { app } from "../response-builders.ts";

const answers = { "/v2/apps": { apps: [] }, "/v2/queue": { queue: [] }, "/v2/deployments": [] };
const json = async (): Promise<Record<string, unknown>> => {
  await click("JSON");
  const text = ((await findControl("App JSON")) as HTMLTextAreaElement).value;
  await click("Form");
  return JSON.parse(text);
};
const fieldValue = async (name: string): Promise<string> =>
  ((await findControl(name)) as HTMLInputElement).value;

/** Clicks the Add button of a list in the form, and waits for the new item. */
async function addTo(legend: string): Promise<void> {
  const legends = [...document.querySelectorAll("legend")];
  const set = legends.find(({ textContent }) => textContent === legend)?.parentElement;
  const items = (): number => set?.querySelectorAll(":scope > div").length ?? 0;
  const before = items();
  set?.querySelector<HTMLElement>(":scope > button")?.click();
  await eventually(() => expect(items()).toBe(before + 1));
}

describe("a new app", () => {
  test("shows an error if two variables have the same name", async () => {
    await visit({ at: "#/new", answers });
    await findControl("ID");
    for (const place of [1, 2]) {
      await addTo("Environment");
      await fill(`Name ${place} of Environment`, "MODE");
    }
    await waitForText("duplicate name MODE");
  });

  test("is created from a form with working defaults", async () => {
    const { changes } = await visit({ at: "#/new", answers });
    await fill("ID", "/shop/web");
    await fill("Instances", "3");
    await fill("Docker image", "nginx");
    await click("Create");
    await eventually(() => expect(location.hash).toBe("#/app/shop/web"));
    const container = { docker: { image: "nginx" }, type: "DOCKER" };
    const definition = { id: "/shop/web", cpus: 0.1, mem: 32, instances: 3, container };
    expect(changes).toEqual([`POST /v2/apps ${JSON.stringify(definition)}`]);
  });

  test("shows and edits the port of a health check that uses a port number", async () => {
    await visit({ at: "#/new", answers });
    await click("JSON");
    await fill("App JSON", JSON.stringify({ healthChecks: [{ protocol: "TCP", port: 8000 }] }));
    await click("Form");
    expect(await fieldValue("Port number")).toBe("8000");
    await fill("Port number", "");
    await fill("Port number", "9000");
    expect((await json())["healthChecks"]).toEqual([{ protocol: "TCP", port: 9000 }]);
  });

  test("keeps a non-numeric value as typed instead of using the default", async () => {
    await visit({ at: "#/new", answers });
    await fill("Memory per instance (MB)", "512M");
    expect(await json()).toMatchObject({ mem: "512M" });
    expect(await fieldValue("Memory per instance (MB)")).toBe("512M");
  });

  test("is not sent if a number has a unit, and the field shows why", async () => {
    const { changes } = await visit({ at: "#/new", answers });
    await fill("Memory per instance (MB)", "1G");
    await waitForText("enter a number");
    await click("Create");
    expect(document.activeElement).toBe(await findControl("Memory per instance (MB)"));
    await fill("Memory per instance (MB)", "1024");
    await click("Create");
    await eventually(() => expect(changes).toEqual([expect.stringContaining('"mem":1024')]));
  });

  test("can be created even if the browser denies session storage", async () => {
    await visit({ at: "#/apps", answers });
    const denied = vi.spyOn(globalThis, "sessionStorage", "get").mockImplementation(() => {
      throw new Error("denied");
    });
    onTestFinished(() => denied.mockRestore());
    location.hash = "#/new";
    await fill("ID", "/web");
    await click("Create");
    await eventually(() => expect(location.hash).toBe("#/app/web"));
  });

  test("loses its container when the image is cleared", async () => {
    await visit({ at: "#/new", answers });
    await fill("Docker image", "nginx");
    await fill("Docker image", "");
    expect(await json()).not.toHaveProperty("container");
  });

  test("loses the image's digest when the tag is edited, because Docker would ignore the tag", async () => {
    await visit({ at: "#/new", answers });
    await fill("Docker image", "nginx:1@sha256:abc");
    await fill("Docker image", "nginx:2@sha256:abc");
    expect(await json()).toHaveProperty("container.docker.image", "nginx:2");
  });

  test("has either port definitions or port mappings, never both", async () => {
    await visit({ at: "#/new", answers });
    await addTo("Ports");
    await fill("Service port", "8080");
    await fill("Name", "http");
    expect(await json()).toMatchObject({ portDefinitions: [{ port: 8080, protocol: "tcp", name: "http" }] });
    await fill("Network", "container/bridge");
    expect(await json()).toMatchObject({ networks: [{ mode: "container/bridge" }] });
    expect(await json()).not.toHaveProperty("portDefinitions");
    await fill("Host port", "81");
    const mapped = { containerPort: 0, hostPort: 81, servicePort: 8080, protocol: "tcp", name: "http" };
    expect(await json()).toMatchObject({ container: { portMappings: [mapped] } });
    await addTo("Volumes");
    await fill("Access", "RO");
    const volume = { containerPath: "/data", hostPath: "/data", mode: "RO" };
    expect(await json()).toMatchObject({ container: { volumes: [volume], portMappings: [mapped] } });
    await click("Remove 1 of Volumes");
    expect(await json()).toMatchObject({ container: { volumes: [] } });
    await fill("Network", "container");
    await fill("Network name", "inner");
    expect(await json()).toMatchObject({ networks: [{ mode: "container", name: "inner" }] });
    await fill("Network", "host");
    expect(await json()).toMatchObject({ networks: [{ mode: "host" }], container: { volumes: [] } });
    expect(await json()).not.toHaveProperty("container.portMappings");
    expect(await json()).toHaveProperty("portDefinitions", [{ port: 8080, protocol: "tcp", name: "http" }]);
    expect(await json()).not.toHaveProperty("networks.0.name");
  });

  test("keeps a port mapping when it switches to the host network and back", async () => {
    await visit({ at: "#/new", answers });
    await fill("Network", "container/bridge");
    await addTo("Ports");
    await fill("Host port", "81");
    await fill("Network", "host");
    await fill("Network", "container/bridge");
    expect(await json()).toMatchObject({
      container: { portMappings: [{ containerPort: 80, hostPort: 81 }] },
    });
  });

  test("has editable environment variables, and health checks with their protocol's fields", async () => {
    await visit({ at: "#/new", answers });
    await addTo("Environment");
    await fill("Name 1 of Environment", "LEVEL");
    await fill("Value of LEVEL", "debug");
    expect(await json()).toMatchObject({ env: { LEVEL: "debug" } });
    await click("Remove LEVEL");
    expect(await json()).not.toHaveProperty("env");
    await addTo("Health checks");
    await fill("Path", "/health");
    expect(await json()).toMatchObject({
      healthChecks: [{ protocol: "HTTP", path: "/health", portIndex: 0 }],
    });
    await fill("Protocol", "TCP");
    await eventually(() => expect(pageText()).not.toContain("Path"));
    await fill("Protocol", "COMMAND");
    await waitForNoText("Port index");
  });

  test("can be edited by keyboard: a new item gets focus, and a removal returns focus to its list", async () => {
    await visit({ at: "#/new", answers });
    const add = await findControl("Add to Labels");
    add.focus();
    add.click();
    const name = await findControl("Name 1 of Labels");
    await eventually(() => expect(document.activeElement).toBe(name));
    await click("Remove 1 of Labels");
    await eventually(() => expect(document.activeElement).toBe(add));
  });

  test("a new app with invalid JSON is not saved, and the Form tab shows only the line of the syntax error", async () => {
    const { changes } = await visit({ at: "#/new", answers });
    await click("JSON");
    await fill("App JSON", '{"id": "/a",\n\n oops}');
    await waitForText("Line 3: invalid symbol");
    await click("Form");
    await waitForText("Invalid JSON on line 3: invalid symbol. Fix it to use the form.");
    await click("Create");
    await findControl("App JSON");
    expect(changes).toEqual([]);
  });

  test("the JSON tab completes field names with Tab", async () => {
    const inserted: unknown[] = [];
    Object.assign(document, { execCommand: (...said: unknown[]) => inserted.push(said) });
    await visit({ at: "#/new", answers });
    await click("JSON");
    await fill("App JSON", '{"id": "/a", "inst');
    await waitForText("Tab completes instances");
    press("Tab");
    expect(inserted).toEqual([["insertText", false, '"instances": ']]);
    await waitForNoText("Tab completes");
  });
});

describe("multi-line values", () => {
  const [cmd, value] = ["set -e\nserve", "-----BEGIN\nabc"];
  const check = { protocol: "COMMAND", command: { value: cmd } };
  const unknownToApp = { cmd, env: { KEY: value } };
  const web = app("/web", { ...unknownToApp, healthChecks: [check] });

  test("keep their line breaks in the form", async () => {
    await visit({ at: "#/edit/web", answers: { ...answers, "/v2/apps/web": { app: web } } });
    expect(await fieldValue("Command")).toBe(cmd);
    await fill("Command", `${cmd} --fast`);
    await fill("Value of KEY", `${await fieldValue("Value of KEY")}\ndef`);
    const kept = { cmd: `${cmd} --fast`, env: { KEY: `${value}\ndef` }, healthChecks: [check] };
    expect(await json()).toMatchObject(kept);
  });
});

describe("an app that is edited", () => {
  const web = app("/web", { mem: 128, version: ago(100) });
  const ofWeb = { ...answers, "/v2/apps/web": { app: web } };
  const at = "#/edit/web";

  test("keeps its instance count if the field is emptied, and shows its args", async () => {
    const many = app("/web", { instances: 7, version: ago(100) });
    const { changes } = await visit({
      at,
      answers: { ...answers, "/v2/apps/web": { app: { ...many, args: ["sleep", "9"] } } },
    });
    await waitForText('["sleep","9"]');
    await fill("Instances", "");
    await click("Save");
    await eventually(() => expect(changes[0]).toContain('"instances":7'));
  });

  test("is saved in full, also by Ctrl-Enter, and Escape returns to its page", async () => {
    const { changes } = await visit({ at, answers: ofWeb });
    expect(await fieldValue("Memory per instance (MB)")).toBe("128");
    await fill("Memory per instance (MB)", "256");
    (await findControl("Command")).focus();
    press("Enter", { ctrlKey: true });
    await eventually(() => expect(location.hash).toBe("#/app/web"));
    expect(changes).toHaveLength(1);
    expect(changes[0]).toContain("PUT /v2/apps/web?partialUpdate=false&force=false");
    expect(changes[0]).toContain('"mem":256');
    expect(changes[0]).not.toContain("tasksRunning");
    location.hash = at;
    (await findControl("Command")).focus();
    press("Escape");
    await eventually(() => expect(location.hash).toBe("#/app/web"));
  });

  test("has a read-only id, and shows warnings about ignored fields after saving", async () => {
    const warning = `299 marathon "/instnaces is not known and has no effect"`;
    const saved = () => new Response("{}", { headers: { Warning: warning } });
    await visit({ at, answers: { ...ofWeb, "PUT /v2/apps/web": saved } });
    expect(((await findControl("ID")) as HTMLInputElement).readOnly).toBe(true);
    await click("Save");
    await eventually(() => expect(location.hash).toBe("#/app/web"));
    await waitForText("Saved with warnings:/instnaces is not known and has no effect");
    await click("Dismiss");
    await waitForNoText("/instnaces");
  });

  test("keeps a draft until it is discarded", async () => {
    await visit({ at, answers: ofWeb });
    await fill("Memory per instance (MB)", "999");
    await waitForText("unsaved draft, edited 0 s ago");
    location.hash = "#/apps";
    await waitForText("No apps yet.");
    location.hash = at;
    await eventually(async () => expect(await fieldValue("Memory per instance (MB)")).toBe("999"));
    await click("Discard draft");
    await waitForNoText("unsaved draft");
    expect(await fieldValue("Memory per instance (MB)")).toBe("128");
  });

  test("shows a warning if someone else changed it in the meantime", async () => {
    let version = web.version;
    await visit({ at, answers: { ...answers, "/v2/apps/web": () => ({ app: { ...web, version } }) } });
    await findControl("Save");
    expect(pageText()).not.toContain("This app has changed");
    version = ago(0);
    document.dispatchEvent(new Event("visibilitychange"));
    await waitForText("This app has changed since you started editing.");
  });

  test("is reloaded before saving, and discarding the draft shows its current definition", async () => {
    let now = web;
    await visit({ at, answers: { ...answers, "/v2/apps/web": () => ({ app: now }) } });
    await fill("Memory per instance (MB)", "999");
    now = { ...web, mem: 64, version: ago(0) };
    await click("Save");
    await waitForText(
      "This app has changed since you started editing. Saving overwrites the changes to mem.",
    );
    expect(location.hash).toBe(at);
    await click("Discard draft");
    await waitForNoText("This app has changed");
    expect(await json()).toMatchObject({ mem: 64 });
  });

  test("never reverts concurrent changes to fields that the user did not touch", async () => {
    let now = { ...web, env: { A: "1", B: "1", C: "1" } as object };
    const { changes } = await visit({ at, answers: { ...answers, "/v2/apps/web": () => ({ app: now }) } });
    await fill("Value of A", "mine");
    now = { ...web, instances: 3, env: { A: "1", B: "theirs" }, version: ago(0) };
    await click("Save");
    await eventually(() => expect(changes[0]).toContain('"instances":3'));
    expect(changes[0]).toContain('"env":{"A":"mine","B":"theirs"}');
  });

  test("is not recreated without a warning if someone destroyed it", async () => {
    let now: object = { app: web };
    const { changes } = await visit({ at, answers: { ...answers, "/v2/apps/web": () => now } });
    await fill("Memory per instance (MB)", "999");
    now = new ErrorResponse(404, { message: "App '/web' does not exist" });
    await click("Save");
    await waitForText("/web was destroyed while you were editing it.");
    expect(changes).toEqual([]);
    await click("Save");
    await eventually(() => expect(changes[0]).toContain('"mem":999'));
  });

  test("shows a validation error at the field, and links to its JSON line", async () => {
    const details = [{ path: "/healthChecks(0)/path", errors: ["must begin with /"] }];
    const refusal = new ErrorResponse(422, { message: "Object is not valid", details });
    const checked = { app: { ...web, healthChecks: [{ protocol: "HTTP", path: "x" }] } };
    await visit({ at, answers: { ...answers, "/v2/apps/web": checked, "PUT /v2/apps/web": refusal } });
    await click("Save");
    await waitForText("Object is not valid");
    const field = await findControl("Path");
    expect(field.getAttribute("aria-invalid")).toBe("true");
    // The focus moves in an effect, which runs only after the error has been rendered.
    await eventually(() => expect(document.activeElement).toBe(field));
    expect((await findControl("Command")).getAttribute("aria-invalid")).toBe("false");
    document.querySelector<HTMLElement>("#refusal button")?.click();
    const area = (await findControl("App JSON")) as HTMLTextAreaElement;
    await eventually(() =>
      expect(area.value.slice(area.selectionStart, area.selectionEnd).trim()).toBe('"path": "x"'),
    );
  });

  test("cancels a blocking deployment only on request", async () => {
    const locked = new ErrorResponse(409, { message: "App is locked", deployments: [{ id: "d" }] });
    const { changes } = await visit({
      at,
      answers: { ...ofWeb, "PUT /v2/apps/web?partialUpdate=false&force=false": locked },
    });
    await click("Save");
    await waitForText("A deployment is in progress for /web.");
    // A second click, or Enter in a field, does not count as consent.
    await click("Save");
    await eventually(() => expect(changes).toHaveLength(2));
    await eventually(() => expect(document.querySelector("button:disabled")).toBeNull());
    await click("Cancel the deployment and save");
    await eventually(() => expect(location.hash).toBe("#/app/web"));
    expect(changes.map((change) => change.split(" ")[1])).toEqual([
      "/v2/apps/web?partialUpdate=false&force=false",
      "/v2/apps/web?partialUpdate=false&force=false",
      "/v2/apps/web?partialUpdate=false&force=true",
    ]);
  });
});

test("a link from upstream Marathon's UI opens the same app", async () => {
  await visit({ at: "#/apps/%2Fweb", answers: { ...answers, "/v2/apps/web": { app: app("/web") } } });
  await waitForText("1 of 1 instance,");
  expect(await linkOf("Edit")).toBe("#/edit/web");
  await waitForRows("Instances", []);
});
