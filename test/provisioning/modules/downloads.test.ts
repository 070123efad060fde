/** Files over HTTP, git checkouts and Docker images are fetched exactly when needed. */
import { describe, expect, test } from "vitest";
import type { JsonObject } from "../../../src/base/data/json.ts";
import { downloadQuery, responseStatusMessage } from "../../../src/provisioning/module-kit/http-request.ts";
import { type FakeResults, pathsIn, planModule, requestsIn, scriptPrints, scriptsIn } from "./run-module.ts";

describe("get_url", () => {
  const [url, list] = ["https://files.test/tool", "https://files.test/sums"];
  const [right, wrong] = ["a".repeat(64), "b".repeat(64)];
  const there = { "path /x": { mtime: 86_400 }, ...scriptPrints(`dest ${right}`) };
  const folder = { "path /x": { type: "directory" }, "path /x/tool": {} };
  const get = (args: JsonObject, ...rounds: FakeResults[]) =>
    planModule("get_url", { url, dest: "/x", ...args }, rounds);
  const asked = async (...given: Parameters<typeof get>) =>
    requestsIn((await get(...given)).questions).map((request) => request.url);
  const listed = { checksum: `sha256:${list}` };

  test.each<[string, JsonObject, FakeResults, string[]]>([
    ["only the checksum list if an existing file may match", listed, there, [list]],
    ["the checksum list and the file if the file is missing", listed, {}, [url, list]],
    ["the checksum list and the file with force", { ...listed, force: true }, there, [url, list]],
    ["only the file if no checksum list is given", {}, there, [url]],
    ["nothing for a file:// URL", { url: "file:///s" }, {}, []],
  ])("requests %s", async (_claim, args, host, urls) => {
    expect(await asked(args, host, host)).toEqual(urls);
  });

  test("downloads the file only after the checksum list shows that the existing one differs", async () => {
    const told = (sum: string) => ({ ...there, [`http ${list}`]: { body: `${sum}  tool\n` } });
    expect((await get(listed, there, told(right))).plan).toEqual({ steps: [], diffs: [] });
    expect((await get(listed, there, told(wrong))).plan).toEqual({ steps: [], diffs: [], again: true });
    expect(await asked(listed, there, told(wrong), there)).toEqual([url, list]);
  });

  test.each<[JsonObject, FakeResults, string | undefined]>([
    [{}, there, "Fri, 02 Jan 1970 00:00:00 GMT"],
    [{ force: true }, there, undefined],
    [{ checksum: `sha256:${wrong}` }, there, undefined],
    [{}, folder, undefined],
  ])(
    "sends If-Modified-Since only for an existing file without force or checksum: %j",
    async (args, host, since) => {
      const { questions } = await get(args, host, host);
      expect(requestsIn(questions).map(({ headers }) => headers["If-Modified-Since"])).toEqual([since]);
    },
  );

  test("saves into a directory under the file name that the server sends", async () => {
    const headers = { "Content-Disposition": 'attachment; filename="tool-2.tgz"' };
    const sent = { ...folder, [`http ${url}`]: { headers, body: "new" } };
    const { questions, whys } = await get({}, folder, sent, {});
    expect(questions).toMatchObject([
      { path: "/x/tool-2.tgz", want: ["stat", "hash", "link"], follow: true },
    ]);
    expect(whys).toEqual(["write /x/tool-2.tgz"]);
    expect((await get({}, folder, sent, { "path /x/tool-2.tgz": { content: "new" } })).plan).toEqual({
      steps: [],
      diffs: [],
    });
  });

  test("reports an unreadable TLS file before sending anything", async () => {
    const { plan } = await get({ client_cert: "/c", client_key: "/k" }, { "path /c": { content: "c" } });
    expect(plan.fail).toBe('"/k" is missing on the host or not readable by this user');
  });

  test("registers the server's reason for a 400 response", async () => {
    const { result } = await get({}, {}, { [`http ${url}`]: { status: 400, reason: "Bad Request" } });
    expect(result()).toMatchObject({ status_code: 400, response: "HTTP Error 400: Bad Request" });
  });

  test("describes a missing response by the connection error", () => {
    const none = { status: -1, headers: {}, url, elapsedMs: 1, body: new Uint8Array() };
    expect(responseStatusMessage({ ...none, failure: "connection refused" })).toBe("connection refused");
  });

  test("keeps a body in memory up to 256 MiB, and spools a file to disk from 4 MiB up to 64 GiB", () => {
    expect(downloadQuery(url).request.maxBodyBytes).toBe(2 ** 28);
    expect(downloadQuery(url, { digests: [] }).request).toMatchObject({
      maxBodyBytes: 2 ** 36,
      spool: { aboveBytes: 2 ** 22 },
    });
  });
});

describe("git", () => {
  const repo = "https://git.test/tools.git";
  const [short, older] = ["abcdef1", "2".repeat(40)];
  const head = short + "0".repeat(33);
  const offered = ["refs", "ref: refs/heads/main\tHEAD", `${head}\tHEAD`, `${head}\trefs/heads/main`];
  const at = (commit: string, branch: string) => [
    "exists",
    `head ${commit}`,
    `url ${repo}`,
    `branch ${branch}`,
    `local refs/heads/main ${commit}`,
    `local refs/remotes/origin/main ${commit}`,
  ];
  const git = (args: JsonObject, own: string[], ...more: string[]) =>
    planModule("git", { repo, dest: "/x", ...args }, scriptPrints(...own, ...offered, ...more));
  const nothing = { steps: [], diffs: [] };

  test("a checkout is up to date if the version is a prefix of its commit hash", async () => {
    const { plan, result } = await git({ version: short }, at(head, ""));
    expect(plan).toEqual(nothing);
    expect(result()).toEqual({ before: head, after: head, remote_url_changed: false });
  });

  test("the full hash of an abbreviated commit is registered after checkout", async () => {
    const { result } = await git({ version: short }, at(older, "main"));
    const printed = { "read the full commit hash": `${head}\n` };
    expect(result({ printed })).toEqual({ before: older, after: head, remote_url_changed: false });
  });

  test.each([true, false])(
    "the script that inspects the repository on the host is told that it is bare only with bare: true (bare: %s)",
    async (bare) => {
      expect(scriptsIn((await git({ bare }, [])).questions)[0]?.args.includes("bare")).toBe(bare);
    },
  );

  test("a bare repository keeps its HEAD branch, and is up to date if its branches and tags match the remote's", async () => {
    const own = [...at(head, "main"), `local refs/tags/v1 ${older}`];
    const { plan } = await git(
      { bare: true, version: "v1" },
      own,
      `${older}\trefs/tags/v1`,
      `${older}\trefs/pull/1/head`,
    );
    expect(plan).toEqual(nothing);
  });

  test.each<[JsonObject, string[]]>([
    [{}, [`${older}\trefs/heads/topic`]],
    [{ refspec: "+refs/pull/*:refs/pull/*" }, []],
  ])(
    "a bare repository fetches refs other than HEAD without reporting a change (arguments: %j, extra remote refs: %j)",
    async (args, more) => {
      const { whys, plan } = await git({ bare: true, ...args }, at(head, "main"), ...more);
      expect([whys, plan.unchanged]).toEqual([[`fetch ${repo}`], true]);
    },
  );

  test.each([
    ["HEAD", "topic", '"/x" is on the branch topic, which the repository does not have'],
    ["main", "topic", undefined],
    ["HEAD", "main", undefined],
  ])(
    "a checkout on a branch that the remote lacks fails unless the task names a version (version %s, branch %s)",
    async (version, branch, fail) => {
      expect((await git({ version }, [...at(older, branch), "own-branch"])).plan.fail).toBe(fail);
    },
  );

  test.each<[JsonObject, boolean]>([
    [{ version: "main" }, true],
    [{ version: short }, false],
    [{ version: short, refspec: "+refs/pull/1/head:pr" }, true],
  ])(
    "a fetch uses depth unless a shallow fetch could miss the requested commit: %j",
    async (args, isShallow) => {
      const { commands } = await git({ depth: 1, ...args }, at(older, "main"));
      expect(commands[0]?.includes("--depth 1")).toBe(isShallow);
    },
  );

  test.each<[string[], string]>([
    [[...at(older, ""), "dirty"], " --force"],
    [at(older, ""), ""],
    [[...at(head, ""), "dirty"], ""],
  ])(
    "the submodule update is forced only when a dirty checkout moves to another commit (checkout: %j)",
    async (own, flag) => {
      const { commands } = await git({ force: true, version: short }, own);
      expect(commands).toContain(`git -C /x submodule update --init --recursive${flag}`);
    },
  );

  test.each<[Record<string, string>, object]>([
    [
      { "update submodules": "Submodule path 'a': checked out\n" },
      { changed: true, submodules_changed: true },
    ],
    [{ "discard local changes": "HEAD is now at abcdef1\n" }, {}],
  ])(
    "only an updated submodule is reported as a submodule change (git's output: %j)",
    async (printed, more) => {
      const { result } = await git({ track_submodules: true }, at(head, "main"));
      expect(result({ printed })).toEqual({ before: head, after: head, remote_url_changed: false, ...more });
    },
  );

  test("with clone: false, only a missing checkout is a change", async () => {
    expect((await git({ clone: false }, [])).result()).toEqual({ changed: true, before: null, after: head });
    expect((await git({ clone: false }, at(head, "main"))).result()).not.toHaveProperty("changed");
  });
});

describe("Docker", () => {
  const found = (...all: JsonObject[]) => ({ stdout: JSON.stringify(all) });

  test.each<[JsonObject, number]>([
    [{ image: "web" }, 2],
    [{ image: "web", image_comparison: "current-image" }, 3],
    [{}, 2],
    [{ image: "web", state: "absent" }, 1],
  ])(
    "docker_container inspects the container's current image only if the comparison needs it (arguments: %j)",
    async (args, count) => {
      expect((await planModule("docker_container", { name: "c", ...args })).questions).toHaveLength(count);
    },
  );

  test("a strict env comparison ignores variables inherited from the container's image", async () => {
    const Config = { Env: ["A=1"] };
    const container = { Id: "c1", Image: "i1", Config, State: { Status: "running", Running: true } };
    const args = { name: "c", env: {}, comparisons: { env: "strict" } };
    const { plan } = await planModule("docker_container", args, {
      "script 0": found(container),
      "script 1": found({ Id: "i1", Config }),
    });
    expect([plan.fail, plan.steps]).toEqual([undefined, []]);
  });

  test.each([
    [["./a:/a", "/b:/b"], true],
    [["/b:/b"], false],
  ])(
    "docker_container looks up the host's working directory only for a relative volume path (volumes: %j)",
    async (volumes, isAsked) => {
      const { questions } = await planModule("docker_container", { name: "c", image: "web", volumes });
      expect(scriptsIn(questions).some(({ sh }) => sh === "pwd")).toBe(isAsked);
    },
  );

  test("docker_container reports a change only if a pull brings a different image", async () => {
    const round = (Id: string) => ({ "script 1": found({ Id }) });
    const args = { name: "c", image: "web", pull: "always" };
    expect((await planModule("docker_container", args, [round("i1"), round("i2")])).plan.hasChanged).toBe(
      true,
    );
    expect(
      (await planModule("docker_container", args, [round("i1"), round("i1")])).plan.hasChanged,
    ).toBeUndefined();
  });

  test("in check mode, removing a container registers only the removal", async () => {
    const { result } = await planModule(
      "docker_container",
      { name: "c", state: "absent" },
      { "script 0": found({ Id: "c1" }) },
      { check: true },
    );
    expect(result()).toEqual({ actions: [{ removed: "c1" }] });
  });

  test("docker_image with a repository that has no tag uses the task's tag", async () => {
    const args = { name: "web", tag: "2", source: "local", repository: "team/web" };
    expect((await planModule("docker_image", args, { "script 0": found({ Id: "i1" }) })).commands).toEqual([
      "docker tag web:2 team/web:2",
    ]);
  });

  test("docker_image with state absent fails if docker is not installed", async () => {
    const args = { name: "web", state: "absent", archive_path: "/a" };
    const { questions, plan } = await planModule("docker_image", args, { "script 0": { code: 127 } });
    expect([questions.length, plan.fail]).toEqual([1, "there is no docker on the host"]);
  });

  test("a build uses the cache and local base images by default, and requires a path", async () => {
    const build = (build: JsonObject) =>
      planModule(
        "docker_image",
        { name: "web", source: "build", build },
        { "path /s": { type: "directory" } },
      );
    expect((await build({ path: "/s" })).commands).toEqual([
      "docker build --tag web:latest --force-rm -- /s",
    ]);
    await expect(build({})).rejects.toThrow("path: is required");
  });

  test("a build follows a symlink to its directory and registers its output", async () => {
    const args = { name: "web", source: "build", build: { path: "/s" } };
    const { questions, result } = await planModule("docker_image", args, {
      "path /s": { type: "directory" },
    });
    expect(pathsIn(questions)).toMatchObject([{ path: "/s", follow: true }]);
    expect(result({ printed: { "build web:latest": "Step 1\n" } })).toEqual({
      actions: ["Built image web:latest"],
      image: {},
      stdout: "Step 1",
      stdout_lines: ["Step 1"],
    });
  });

  test.each<[JsonObject, boolean]>([
    [{ ipam_config: [{ subnet: "b::/64" }, { subnet: "a::/64" }] }, false],
    [{ ipam_config: [{ subnet: "a::/64" }, { subnet: "c::/64" }] }, true],
    [{ ingress: false }, false],
    [{ ingress: true }, true],
  ])("a network is recreated only if it lacks one of the requested settings: %j", async (args, isMade) => {
    const network = {
      Name: "n",
      Driver: "bridge",
      IPAM: { Config: [{ Subnet: "a::/64" }, { Subnet: "b::/64" }] },
    };
    const { whys } = await planModule(
      "docker_network",
      { name: "n", ...args },
      { "script 0": found(network) },
    );
    expect(whys).toEqual(isMade ? ["remove the network n", "create the network n"] : []);
  });
});
