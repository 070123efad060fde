/** What no file's content shows: whether it would outlive a loss of power, and whether it is still open. */
import { mkdtempSync, readdirSync, readlinkSync, realpathSync, rmSync } from "node:fs";
import { type FileHandle, open } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join, relative } from "node:path";
import { onTestFinished, vi } from "vitest";

/** It goes with the test. */
export function testFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), "provision-test-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  return folder;
}

function nameIn(folder: string, descriptor: number | string): string {
  try {
    return relative(realpathSync(folder), readlinkSync(`/proc/self/fd/${descriptor}`)) || ".";
  } catch {
    // The one by which the descriptors were listed is closed by now.
    return "..";
  }
}

export const openIn = (folder: string): string[] =>
  readdirSync("/proc/self/fd")
    .map((descriptor) => nameIn(folder, descriptor))
    .filter((name) => !name.startsWith("..") && !name.includes(":"));

/** Gets the name of all that is forced to the disk from now on. `disk` answers in the disk's stead. */
export async function syncsIn(
  folder: string,
  disk = (_name: string): unknown => undefined,
): Promise<string[]> {
  await using handle = await open(import.meta.filename);
  const synced: string[] = [];
  for (const method of ["sync", "datasync"] as const) {
    const spy = vi.spyOn(Object.getPrototypeOf(handle) as FileHandle, method);
    spy.mockImplementation(async function (this: FileHandle) {
      const name = nameIn(folder, this.fd);
      await disk(name);
      synced.push(name);
    });
    onTestFinished(() => spy.mockRestore());
  }
  return synced;
}
