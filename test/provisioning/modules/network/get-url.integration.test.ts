/** Behavior that depends on a server's response: the file name in a destination directory, and checksum lists. */
import { createHash } from "node:crypto";
import { readdirSync, readFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { runPlaybookText, useTemporaryDirectories } from "../../../support/run-playbook.ts";

let folder = "";
useTemporaryDirectories((made) => {
  folder = made;
});

test("get_url with a directory as dest always downloads, and takes the file name from the server or else the URL", async () => {
  const server = createServer((request, response) => {
    if (request.url === "/named")
      response.setHeader("Content-Disposition", 'attachment; filename="tool.deb"');
    if (request.headers["if-modified-since"] !== undefined) response.statusCode = 304;
    response.end("x");
  });
  onTestFinished(() => void server.close());
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const playbook = `
- hosts: all
  gather_facts: false
  tasks:
    - file: {path: ${folder}/into, state: directory}
    - copy: {content: half, dest: ${folder}/into/plain.txt}
    - get_url: {url: ${url}/named, dest: ${folder}/into}
    - get_url: {url: ${url}/plain.txt?x=1, dest: ${folder}/into/}
`;
  const { summary } = await runPlaybookText({ folder, playbook });
  expect(summary.exitCode).toBe(0);
  expect(readdirSync(`${folder}/into`).sort()).toEqual(["plain.txt", "tool.deb"]);
  expect(readFileSync(`${folder}/into/plain.txt`, "utf8")).toBe("x");
});

test("uri sends If-Modified-Since for an existing dest unless force is set", async () => {
  const server = createServer(({ headers }, response) => {
    if (headers["if-modified-since"] !== undefined) response.statusCode = 304;
    response.end("x");
  });
  onTestFinished(() => void server.close());
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const given = `url: "http://127.0.0.1:${(server.address() as AddressInfo).port}", dest: ${folder}/got`;
  const playbook = `
- hosts: all
  gather_facts: false
  tasks:
    - uri: {${given}}
    - uri: {${given}, status_code: 304}
    - uri: {${given}, force: true}
`;
  expect((await runPlaybookText({ folder, playbook })).summary.exitCode).toBe(0);
});

test("a file is downloaded again only if it does not match the server's checksum list", async () => {
  const asked: string[] = [];
  const server = createServer(({ url = "" }, response) => {
    asked.push(url);
    response.end(url === "/sums" ? `${createHash("sha256").update("new").digest("hex")}  tool\n` : "new");
  });
  onTestFinished(() => void server.close());
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const playbook = `
- hosts: all
  gather_facts: false
  tasks:
    - copy: {content: old, dest: ${folder}/tool, force: false}
    - get_url: {url: ${url}/tool, dest: ${folder}/tool, checksum: "sha256:${url}/sums"}
`;
  expect((await runPlaybookText({ folder, playbook })).summary.exitCode).toBe(0);
  expect(readFileSync(`${folder}/tool`, "utf8")).toBe("new");
  asked.length = 0;
  expect((await runPlaybookText({ folder, playbook })).summary.exitCode).toBe(0);
  expect(asked).toEqual(["/sums"]);
});

test("the legacy sha256sum argument is verified as a checksum", async () => {
  const fetches = async (content: string): Promise<number> => {
    const sum = createHash("sha256").update(content).digest("hex");
    const playbook = `
- hosts: all
  gather_facts: false
  tasks:
    - copy: {content: right, dest: ${folder}/source}
    - get_url: url=file://${folder}/source dest=${folder}/${content} sha256sum=${sum}
`;
    return (await runPlaybookText({ folder, playbook })).summary.exitCode;
  };
  expect([await fetches("right"), await fetches("wrong")]).toEqual([0, 2]);
});
