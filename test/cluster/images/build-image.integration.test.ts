import { spawnSync } from "node:child_process";
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from "node:fs";
import { machine, tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, describe, expect, test } from "vitest";
import { buildImage, platformFor } from "../../../src/cluster/images/build-image.ts";
import { newBuildName } from "../../../src/cluster/images/build-names.ts";
import type { BuildSpec } from "../../../src/cluster/images/build-spec.ts";
import { importBusybox, whyNoBusyboxImage } from "../../support/busybox-image.ts";
import { docker } from "../../support/containers.ts";
import { packageRoot } from "../../support/provision.ts";
import { because } from "../../support/skip-reasons.ts";

const folder = mkdtempSync(join(tmpdir(), "provision-build-test-"));
/** PROVISION_TEST_BUILDX selects the directory of another version. */
const buildxBin = process.env.PROVISION_TEST_BUILDX ?? join(packageRoot, ".cache/docker-buildx/bin");
const buildx = join(buildxBin, "docker-buildx");
const whyNoBuildx = existsSync(buildx) ? undefined : "test/run has not installed docker-buildx";
const appId = `/test-${process.pid}`;
const built = new Set<string>();

afterAll(() => {
  if (built.size > 0) spawnSync("docker", ["rmi", "-f", ...built]);
  rmSync(folder, { recursive: true, force: true });
});

for (const [builder, setting, whyNot] of [
  ["the classic builder", "0", whyNoBusyboxImage],
  ["BuildKit", "1", whyNoBusyboxImage ?? whyNoBuildx],
] as const)
  describe.skipIf(because(whyNot))(builder, { timeout: 120_000 }, () => {
    const context = join(folder, setting);
    mkdirSync(join(context, "cli-plugins"), { recursive: true });
    symlinkSync(buildx, join(context, "cli-plugins/docker-buildx"));
    const env = { ...process.env, DOCKER_BUILDKIT: setting, DOCKER_CONFIG: context };
    const platform = platformFor(appId, { context }, [machine()]);
    const dockerfileInline = `FROM scratch AS web\nARG PORT\nCOPY code /\nEXPOSE $PORT\nFROM scratch\nCOPY missing /`;
    const spec = { context, dockerfileInline, target: "web", args: { PORT: "81" } };
    const build = async (changes: Partial<BuildSpec> = {}) => {
      const image = await buildImage({ appId, platform, spec: { ...spec, ...changes } }, { env });
      built.add(image.id);
      return image;
    };

    test("an image's tag changes only if the source files or a build argument change", async () => {
      writeFileSync(join(context, "code"), folder);
      const { tag, config } = await build();
      expect(config.exposedPorts).toEqual(["81/tcp"]);
      utimesSync(join(context, "code"), 1, 1);
      expect((await build()).tag).toBe(tag);
      expect((await build({ args: { PORT: "82" } })).tag).not.toBe(tag);
      writeFileSync(join(context, "code"), `${folder} changed`);
      expect((await build()).tag).not.toBe(tag);
    });

    test("concurrent builds of one app each keep their own image", async () => {
      writeFileSync(join(context, "code"), folder);
      const ports = ["83", "84", "85"];
      const images = await Promise.all(ports.map((PORT) => build({ args: { PORT } })));
      await build();
      const format = "{{json .Config.ExposedPorts}}";
      const inspected = images.map(({ id }) => docker("image", "inspect", "-f", format, id));
      expect(inspected).toEqual(ports.map((port) => `{"${port}/tcp":{}}`));
    });

    test("a build removes the names of builds that are over six hours old, and no others", async () => {
      const { id } = await build();
      const [old, recent] = [7, 5].map((hours) => newBuildName(Date.now() - hours * 3_600_000));
      for (const name of [old, recent]) docker("tag", id, name);
      await build();
      const names = JSON.parse(docker("image", "inspect", "-f", "{{json .RepoTags}}", id));
      expect([old, recent].filter((name) => names.includes(name))).toEqual([recent]);
    });

    if (setting === "1")
      test("is chosen for a build with a secret, also where the classic builder is the default", async () => {
        const base = `provision-test/build-base:${process.pid}`;
        importBusybox(base);
        built.add(base);
        writeFileSync(join(folder, "key"), "hunter2");
        const dockerfileInline = `FROM ${base}\nRUN --mount=type=secret,id=key grep -q hunter2 /run/secrets/key\nEXPOSE 86`;
        const options = [`--secret=id=key,src=${folder}/key`];
        const request = { appId, platform, spec: { context, dockerfileInline, options } };
        const { DOCKER_BUILDKIT: _, ...withDefaultBuilder } = env;
        const image = await buildImage(request, { env: withDefaultBuilder });
        built.add(image.id);
        expect(image.config.exposedPorts).toEqual(["86/tcp"]);
      });

    if (setting === "0")
      test("a build that fails because an option needs BuildKit suggests buildx", async () => {
        await expect(build({ options: ["--ssh=default"] })).rejects.toMatchObject({
          fix: expect.stringMatching(/buildx.*DOCKER_BUILDKIT=1/),
        });
      });
  });

/** Returns the directory of a `docker` that logs its arguments and then runs `script`. */
function fakeDocker(script: string): string {
  const bin = mkdtempSync(join(folder, "bin-"));
  writeFileSync(join(bin, "docker"), `#!/bin/sh\necho "$* TOKEN=$TOKEN" >>"$0.log"\n${script}`, {
    mode: 0o755,
  });
  return bin;
}

test("a named context is built first under a name of its own, and argument values stay off the command line", async () => {
  const bin = fakeDocker("case $* in *--build-context*) exit 1 ;; esac");
  const spec = { context: folder, args: { TOKEN: "t0", PATH: "/x" }, contexts: { base: { context: bin } } };
  const building = buildImage({ appId: "/web", platform: "linux/arm64", spec }, { env: { PATH: bin } });
  await expect(building).rejects.toThrow("docker build failed");
  const log = readFileSync(join(bin, "docker.log"), "utf8");
  const [base, web] = new Set(log.match(/provision-deploy:\S+/g));
  expect(log).toBe(
    `build --platform=linux/arm64 --tag=${base} -- ${bin} TOKEN=
tag ${base} provision-build:web_base TOKEN=
build --platform=linux/arm64 --tag=${web} --build-arg=TOKEN --build-arg=PATH=/x --build-context=base=docker-image://${base} -- ${folder} TOKEN=t0
`,
  );
});

test("Docker's own error is shown if it cannot find the image that it built", async () => {
  const bin = fakeDocker(`[ $1 = build ] || { echo "No such image: x" >&2; exit 1; }`);
  const request = { appId, platform: "linux/amd64", spec: { context: folder } };
  await expect(buildImage(request, { env: { PATH: bin } })).rejects.toMatchObject({
    state: expect.stringContaining("No such image: x"),
    fix: expect.stringContaining("BUILDX_BUILDER"),
  });
});

test("a missing context or secret is reported", async () => {
  const build = (spec: BuildSpec) =>
    buildImage({ appId, platform: "linux/amd64", spec }, { env: { PATH: folder } });
  await expect(build({ context: join(folder, "none") })).rejects.toThrow("is not a directory");
  await expect(build({ context: folder, options: ["--secret=id=a,env=TOKEN"] })).rejects.toThrow("TOKEN");
});

test("an image is built for the agents' platform, which must be given explicitly if their architectures differ", () => {
  const choose = (machines: string[], platforms?: string[]) =>
    platformFor("/web", { context: "/", platforms }, machines);
  expect(choose(["aarch64", "aarch64"])).toBe("linux/arm64");
  expect(choose(["aarch64", "x86_64"], ["linux/arm64/v8"])).toBe("linux/arm64");
  expect(() => choose(["aarch64", "x86_64"])).toThrow("the agents run linux/amd64 and linux/arm64");
  expect(() => choose(["x86_64"], ["linux/arm64"])).toThrow("but the build is for linux/arm64");
});
