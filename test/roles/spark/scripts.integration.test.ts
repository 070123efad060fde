import { execFileSync, spawnSync } from "node:child_process";
import { cpSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterAll, describe, expect, test } from "vitest";
import { packageRoot } from "../../../src/base/package-root.ts";
import { formatUsers, parseUsers, verifyPassword } from "../../../src/scheduler/http/access/users.ts";

const scripts = join(packageRoot, "roles/spark/files");
const root = mkdtempSync(join(tmpdir(), "provision-spark-"));
afterAll(() => rmSync(root, { recursive: true }));

const sparkJars = ["spark-core_2.12-3.5.5", "spark-mesos_2.12-3.5.5", "mesos-1.4.3-shaded-protobuf"];

function fakeSpark(jars = sparkJars): string {
  const home = join(mkdtempSync(join(root, "a b-")), "spark");
  for (const name of ["bin", "conf", "jars"]) mkdirSync(join(home, name), { recursive: true });
  for (const jar of jars) writeFileSync(join(home, `jars/${jar}.jar`), "");
  writeFileSync(join(home, "bin/spark-submit"), '#!/bin/sh\nprintf "%s\\n" "$@"\n', { mode: 0o755 });
  return home;
}

describe("inspect-source.sh", () => {
  const inspect = (path: string) =>
    JSON.parse(execFileSync("sh", [join(scripts, "inspect-source.sh"), path], { encoding: "utf8" }));

  test("gives Spark directories with the same contents the same id, and a different id once a jar is added", () => {
    const found = inspect(fakeSpark());
    expect(found).toEqual({ id: expect.stringMatching(/^3\.5\.5-[0-9a-f]{8}$/), is_archive: false });
    expect(inspect(fakeSpark())).toEqual(found);
    expect(inspect(fakeSpark([...sparkJars, "jdbc"])).id).not.toBe(found.id);
  });

  test("accepts an archive with or without an enclosing directory", () => {
    const home = fakeSpark();
    for (const members of [
      [home, "."],
      [dirname(home), "spark"],
    ]) {
      execFileSync("tar", ["-czf", `${home}.tgz`, "-C", ...members]);
      expect(inspect(`${home}.tgz`).is_archive).toBe(true);
    }
  });

  test.each([
    ["Spark 4 removed Mesos support", () => fakeSpark(["spark-core_2.13-4.0.0-preview2"])],
    ["it is Spark 3.4.1", () => fakeSpark(["spark-core_2.12-3.4.1"])],
    ["built without Mesos", () => fakeSpark(sparkJars.slice(0, 1))],
    ["no jars/spark-core", () => fakeSpark([])],
    ["does not exist", () => join(root, "absent")],
    ["not a complete tar archive", () => import.meta.filename],
  ])("reports an unusable source: %s", (message, source) =>
    expect(inspect(source()).error).toContain(message),
  );
});

describe("launch.sh", () => {
  const cwd = fakeSpark();
  cpSync(join(scripts, "launch.sh"), join(cwd, "launch.sh"));
  symlinkSync("launch.sh", join(cwd, "spark-submit"));
  writeFileSync(join(cwd, "conf/spark-defaults.conf"), "spark.master mesos://m1:5050\n");
  writeFileSync(join(cwd, "own.conf"), "spark.master=mesos://m1\nspark.submit.deployMode = cluster\n");
  const submit = (line: string) => spawnSync("./spark-submit", line.split(" "), { cwd, encoding: "utf8" });

  test.each([
    "--deploy-mode cluster job.py",
    "-v --name x --deploy-mode=cluster job.py",
    "--conf spark.submit.deployMode=cluster job.py",
    "--properties-file own.conf job.py",
  ])("rejects cluster mode: %s", (line) =>
    expect(submit(line)).toMatchObject({
      status: 2,
      stdout: "",
      stderr: expect.stringContaining("--deploy-mode client"),
    }),
  );

  test.each([
    "--version",
    "job.py --deploy-mode cluster",
    "--master yarn --deploy-mode cluster job.py",
    "--deploy-mode client --properties-file own.conf job.py",
  ])("passes these arguments on to Spark: %s", (line) =>
    expect(submit(line).stdout).toBe(`${line.replaceAll(" ", "\n")}\n`),
  );
});

describe("plan-user.mjs", () => {
  const plan = (copies: string[], role = "spark") =>
    JSON.parse(
      execFileSync(process.execPath, [join(scripts, "plan-user.mjs")], {
        input: JSON.stringify({ name: "jobs", role, copies }),
        encoding: "utf8",
      }),
    );

  test("adds the user once to the newest copy of the users file, in the format that the masters read", async () => {
    const { password, users } = plan([
      "9\n\nremoved admin / scrypt:a:b",
      "10.5\n\nann read / scrypt:a:b",
      "0",
    ]);
    const parsed = parseUsers(users);
    expect(Object.keys(parsed)).toEqual(["ann", "jobs"]);
    expect(parsed.jobs?.grant).toMatchObject({ roles: ["spark"], taskUsers: ["spark"], privileged: false });
    expect(await verifyPassword(password, parsed.jobs?.password ?? "")).toBe(true);
    expect(plan([`11\n\n${formatUsers(parsed)}`, `0\n${password}`])).toEqual({ password });
  });

  test("generates a new password if the stored one no longer matches, and keeps the user's grants", () => {
    const grant = { roles: ["etl"], taskUsers: ["spark"], networks: [], privileged: false, hostMounts: true };
    const before = formatUsers({ jobs: { rights: "framework", groups: [], password: "scrypt:a:b", grant } });
    const { password, users } = plan([`1\nleaked\n${before}`]);
    expect(password).toHaveLength(32);
    expect(parseUsers(users).jobs?.grant).toEqual({ ...grant, roles: ["etl", "spark"] });
  });

  test("reports a conflict instead of replacing a user of the same name who has other rights", () =>
    expect(plan(["1\n\njobs admin / scrypt:a:b"])).toEqual({ conflict: true }));
});
