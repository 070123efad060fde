/** Large variables files and inventories, at two sizes and beyond the limits. No command contacts another host. */
import { mkdir, writeFile } from "node:fs/promises";
import { resolve } from "node:path";

export interface LargeInput {
  name: string;
  /** Arguments for `provision`, with absolute paths. */
  argv: string[];
  exitCode: number;
  /** The baseline release needs more than 25 s. */
  skipsBaseline?: true;
}

const lines = (count: number, line: (index: number) => string): string =>
  Array.from({ length: count }, (_, index) => `${line(index)}\n`).join("");

/** 40 bytes per user. */
const users = (count: number): string =>
  `users:\n${"- {name: someone, uid: 1000, shell: sh}\n".repeat(count)}`;
const hosts = (count: number): string => lines(count, (index) => `host${index} rack=a`);

const countUsers = `- hosts: all
  gather_facts: false
  tasks:
    - debug: {msg: "{{ users | length }}"}
`;

/** Writes about 160 MB. */
export async function writeLargeInputs(directory: string): Promise<LargeInput[]> {
  await mkdir(directory, { recursive: true });
  async function write(name: string, text: string): Promise<string> {
    const path = resolve(directory, name);
    await writeFile(path, text);
    return path;
  }
  const play = [
    await write("local.ini", "h ansible_connection=local\n"),
    await write("play.yml", countUsers),
  ];
  const run = async (name: string, text: string) => [...play, "-e", `@${await write(name, text)}`];
  const list = async (name: string, text: string) => ["inventory", "--list", await write(name, text)];
  const chain = `${lines(10_000, (index) => `[g${index}:children]\ng${index + 1}`)}[g10000]\nh\n`;
  const ranges = lines(500, (index) => `r${index}-[1:9999]`);
  return [
    { name: "0.5 MB variables file", argv: await run("small.yml", users(12_500)), exitCode: 0 },
    { name: "5 MB variables file", argv: await run("large.yml", users(125_000)), exitCode: 0 },
    { name: "List 5,000 hosts", argv: await list("small.ini", hosts(5000)), exitCode: 0 },
    { name: "List 50,000 hosts", argv: await list("large.ini", hosts(50_000)), exitCode: 0 },
    {
      name: "List 10,000 nested groups",
      argv: await list("chain.ini", chain),
      exitCode: 0,
      skipsBaseline: true,
    },
    { name: "Reject a 100 MB variables file", argv: await run("huge.yml", users(2_500_000)), exitCode: 1 },
    {
      name: "Reject 3,000,000 hosts",
      argv: await list("huge.ini", hosts(3_000_000)),
      exitCode: 1,
      skipsBaseline: true,
    },
    { name: "Reject 500 ranges of 9,999 hosts", argv: await list("ranges.ini", ranges), exitCode: 1 },
  ];
}
