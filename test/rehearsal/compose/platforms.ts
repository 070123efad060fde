/** Runs one project under Docker Compose or on a cluster, behind the same interface. */
import { mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { runProgram } from "../../../src/base/process/run-program.ts";
import { composeBin } from "../../support/compose.ts";
import type { ComposeExample } from "../../support/compose-example.ts";

export abstract class Platform {
  readonly name: string;
  readonly directory: string;
  protected readonly example: ComposeExample;
  /** The output of the last `up`. */
  output = "";

  constructor(example: ComposeExample, name: string) {
    this.example = example;
    this.name = `${name}-${process.pid}`;
    this.directory = join(example.directory, this.constructor.name, this.name);
  }

  write(file: string, content: string, mode = 0o644): void {
    mkdirSync(dirname(join(this.directory, file)), { recursive: true });
    writeFileSync(join(this.directory, file), content, { mode });
  }

  /** Deploys the project, and returns whether the command succeeded. */
  up(project: object, { isConfirmed = false } = {}): Promise<boolean> {
    this.write("compose.yml", JSON.stringify(project).replaceAll("$", "$$$$"));
    return this.deploy(isConfirmed).then(
      (output) => {
        this.output = output;
        return true;
      },
      (error) => {
        this.output = `${error.message}\n${error.output ?? ""}`;
        return false;
      },
    );
  }

  protected abstract deploy(isConfirmed: boolean): Promise<string>;
  /** Runs a shell command in the service's container, and returns its output. */
  abstract exec(service: string, command: string): Promise<string>;
  abstract remove(): Promise<unknown>;
}

export class DockerCompose extends Platform {
  #compose(...args: string[]): Promise<string> {
    return runProgram(join(composeBin, "docker-compose"), args, {
      cwd: this.directory,
      env: this.example.env,
    });
  }

  protected deploy() {
    return this.#compose("up", "--detach");
  }

  async exec(service: string, command: string) {
    return (await this.#compose("exec", "-T", service, "sh", "-c", command)).trim();
  }

  remove() {
    return this.#compose("down", "--volumes", "--remove-orphans", "--timeout", "0");
  }
}

export class Cluster extends Platform {
  protected deploy(isConfirmed: boolean) {
    return this.example.succeed("app", "deploy", this.directory, ...(isConfirmed ? ["--yes"] : []));
  }

  async exec(service: string, command: string) {
    return (
      await this.example.succeed("app", "exec", `/${this.name}/${service}`, "--", "sh", "-c", command)
    ).trim();
  }

  remove() {
    return this.example.run("app", "destroy", `/${this.name}`, "--group", "--force");
  }
}
