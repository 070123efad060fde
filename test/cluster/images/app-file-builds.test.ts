import { expect, test } from "vitest";
import { buildsIn, withImages } from "../../../src/cluster/images/app-file-builds.ts";
import { readAppFile } from "../../../src/cluster/operations/apps/app-file.ts";

const read = (text: string) => readAppFile(text, "apps/shop.yml", {})[0];

test("build contexts resolve relative to the app file, even in nested groups, and each build is replaced by its image", () => {
  const group = read(`
id: /shop
apps: [{id: web, container: {docker: {build: ../web, privileged: true}}}, {id: db, container: {docker: {image: postgres}}}]
groups: [{id: jobs, apps: [{id: mail, container: {docker: {build: {args: {N: 2}, target: mail}}}}]}]`);
  const builds = buildsIn(group, "/home/ann");
  expect(builds).toEqual([
    { appId: "/shop/web", spec: { context: "/home/ann/web" } },
    { appId: "/shop/jobs/mail", spec: { context: "/home/ann/apps", args: { N: "2" }, target: "mail" } },
  ]);
  expect(withImages(group, new Map(builds.map(({ appId }) => [appId, { reference: `r${appId}` }])))).toEqual({
    id: "/shop",
    apps: [
      { id: "web", container: { docker: { image: "r/shop/web", privileged: true } } },
      { id: "db", container: { docker: { image: "postgres" } } },
    ],
    groups: [{ id: "jobs", apps: [{ id: "mail", container: { docker: { image: "r/shop/jobs/mail" } } }] }],
  });
});

test.each([
  ["build: ., image: web", 'has both "build" and "image"'],
  ["build: {file: x}", 'unknown field "file"'],
  ["build: {args: {PYTHON: 3.10}}", '"PYTHON" must be a string'],
  ["build: {args: [A=1]}", '"args" must be a mapping'],
  ["build: {platforms: linux/arm64}", '"platforms" must be a list'],
  ["build: null", '"build" must be a string'],
])("the invalid docker section {%s} is rejected", (docker, problem) => {
  expect(() => buildsIn(read(`{id: web, container: {docker: {${docker}}}}`), "/")).toThrow(problem);
});
