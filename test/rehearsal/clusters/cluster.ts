/** A rehearsal cluster with three agents and the routed, isolated network, for the projects in examples/clusters. */
import { spawnSync } from "node:child_process";
import { cpSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { whyNoCompose } from "../../support/compose.ts";
import { packageRoot } from "../../support/provision.ts";
import { buildImages, ImageCluster, registry } from "../image-cluster.ts";

const agents = ["agent1", "agent2", "agent3"];

export const whyNoClusters =
  whyNoCompose ?? (spawnSync("mvn", ["--version"]).error && "resolving the servers' jars needs Maven");

const exampleDirectory = (example: string) => join(packageRoot, "examples/clusters", example);

/** Returns the images that the examples name as `${REGISTRY:-…}/NAME:TAG`. */
function imagesOf(examples: readonly string[]): { name: string; tag: string }[] {
  const files = examples.map((example) =>
    readFileSync(join(exampleDirectory(example), "compose.yml"), "utf8"),
  );
  const references = new Set(files.join("\n").match(/(?<=\$\{REGISTRY:-[^}]+\}\/)[\w-]+:[\w.-]+/g));
  return [...references].map((reference) => reference.split(":")).map(([name, tag]) => ({ name, tag }));
}

export class Cluster extends ImageCluster {
  constructor() {
    super({ name: "clusters", agents, variables: () => ({}) });
  }

  async startFor(examples: readonly string[]): Promise<void> {
    await this.start(() => this.#build(examples));
    await this.installImages(examples);
  }

  async #build(examples: readonly string[]): Promise<string[]> {
    const names = imagesOf(examples).map(({ name }) => name);
    return (await buildImages(join(import.meta.dirname, "images/build.sh"), ...names)).split("\n");
  }

  /** Gives every agent the examples' images, under the tags that the examples use. */
  async installImages(examples: readonly string[]): Promise<void> {
    const built = await this.#build(examples);
    await this.load(built);
    const script = imagesOf(examples)
      .map(({ name, tag }, index) => `docker tag ${built[index]} ${registry}/${name}:${tag}`)
      .join("\n");
    await Promise.all(agents.map((agent) => this.shell(agent, script)));
  }

  /** Deploys a copy of an example, and returns what `app deploy` printed. */
  deploy(example: string): Promise<string> {
    const project = join(this.directory, example);
    cpSync(exampleDirectory(example), project, { recursive: true });
    const hosts = agents.map((agent, index) => `HOST${index + 1}=${agent}\n`).join("");
    // A rehearsal's agents share this machine's vm.max_map_count, which may be too low for OpenSearch's memory maps.
    writeFileSync(join(project, ".env"), `REGISTRY=${registry}\nALLOW_MMAP=false\n${hosts}`);
    return this.succeed("app", "deploy", join(project, "compose.yml"));
  }
}
