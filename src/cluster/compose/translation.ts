/** The input and the result of a translation. */
import type { JsonObject } from "../../base/data/json.ts";
import { ProvisionError } from "../../base/errors/errors.ts";
import type { ImageConfig, InspectImageRequest } from "../client/image-config.ts";
import type { App } from "../client/marathon-client.ts";
import type { BuildSpec } from "../images/build-spec.ts";
import type { Project, Service } from "./project.ts";
import type { Settings } from "./settings.ts";

export interface PathFacts {
  /** The last four are directories. `tracked` has files that Git tracks, and `ignored` only files that it ignores. */
  readonly kind: "missing" | "file" | "empty" | "tracked" | "ignored" | "untracked";
  /** The result of `packFiles`. */
  readonly archive?: Buffer;
  /** A file's bytes, if they fit in a secret. */
  readonly content?: Buffer | undefined;
  /** The mode of a file that holds a private key. */
  readonly keyMode?: number | undefined;
  /** The content of all files, which is searched for the addresses of services. */
  readonly text?: string;
  /** The reason why the path cannot be uploaded. */
  readonly failure?: string;
}

/** A translation with only `paths` finds the problems, the builds and the pulls. Deploy only one that has all facts. */
export interface Facts {
  /** From `readPaths`. */
  readonly paths: ReadonlyMap<string, PathFacts>;
  /** By app ID. `reference` names the built image, or the pulled one with its digest. */
  readonly images?: ReadonlyMap<string, { readonly config: ImageConfig; readonly reference?: string }>;
  /** All apps of the cluster. */
  readonly apps?: readonly App[];
  /** The names of the group's volumes, including those that no app mounts. */
  readonly volumes?: readonly string[];
  /** Ports that the cluster uses in addition to the default ones. */
  readonly reservedPorts?: readonly number[];
  /** The group of a preview, in place of the project's own. Only `translatePreview` sets it. */
  readonly previewId?: string;
}

export interface Problem {
  readonly severity: "error" | "warning" | "note";
  /** Absent for a top-level key. */
  readonly service?: string | undefined;
  /** Such as `deploy.mode`. Empty for Compose's own warnings. */
  readonly key: string;
  readonly text: string;
}

export interface StoredValue {
  /** Stands for the secret's name in the group, until `withSecretNames` replaces it. */
  readonly placeholder: string;
  readonly label: string;
  readonly value: Buffer;
}

export interface Endpoint {
  readonly service: string;
  readonly appId: string;
  /** The index in the app's port mappings. */
  readonly portIndex: number;
  readonly protocol: string;
  readonly containerPort: number;
  /** The port that the Compose file asks for, if any. */
  readonly published: number | undefined;
  /** The port on the hosts. Undefined if Marathon assigns it. */
  readonly port: number | undefined;
  /** Only its host names lead to it from outside. */
  readonly isInternal?: boolean | undefined;
  /** The host names from `x-provision`. */
  readonly hosts: readonly string[];
}

/** A service with `x-provision: {database: postgres}`. */
export interface DatabaseService {
  readonly service: string;
  /** The ID of its app. */
  readonly id: string;
  readonly name: string;
  readonly owner: string;
  readonly password: string;
  /** The named volumes that hold its data when it runs as a container. */
  readonly volumes: readonly string[];
  /** Of its image, if known. */
  readonly majorVersion: number | undefined;
}

export interface Translation {
  readonly id: string;
  readonly group: JsonObject & { readonly apps: readonly JsonObject[] };
  /** For `storeSecretValues`. */
  readonly values: readonly StoredValue[];
  /** For `buildImages`. */
  readonly builds: readonly { readonly appId: string; readonly spec: BuildSpec }[];
  /** For `inspectImage`: the apps that are not built. */
  readonly pulls: readonly InspectImageRequest[];
  readonly endpoints: readonly Endpoint[];
  /** The long-running services that can write files to their containers, and lose them at a restart. */
  readonly volatile: readonly { readonly service: string; readonly appId: string }[];
  /** Empty in a preview, which runs them as containers. */
  readonly databaseServices: readonly DatabaseService[];
  readonly problems: readonly Problem[];
}

/** One service during its translation. */
export interface ServiceContext {
  readonly project: Project;
  readonly facts: Facts;
  readonly name: string;
  readonly appId: string;
  readonly service: Service;
  readonly settings: Settings;
  readonly image: ImageConfig | undefined;
  readonly isBuilt: boolean;
  /** Reports a decision that needs no action. */
  note(key: string, text: string): void;
  warn(key: string, text: string): void;
  reject(key: string, text: string): void;
  /** Declares a secret of the app, and returns its key. The source is a value to store or the name of a secret. */
  secret(label: string, source: Buffer | string): string;
}

export const problemText = ({ service, key, text }: Problem): string =>
  key === "" ? text : `${service === undefined ? "" : `services.${service}.`}${key}: ${text}`;

/** Throws all errors of a translation as one. */
export function throwIfRejected({ file }: Project, { problems }: Translation): void {
  const [first, ...rest] = problems
    .filter(({ severity }) => severity === "error")
    .map(
      (problem) => ({ code: "bad-app", action: `translate "${file}"`, state: problemText(problem) }) as const,
    );
  if (first !== undefined)
    throw new ProvisionError(
      first,
      rest.map((fields) => new ProvisionError(fields)),
    );
}

/** Returns the group to deploy. `names` are the secrets that hold `values`, in the same order. */
export function withSecretNames(
  { group, values }: Pick<Translation, "group" | "values">,
  names: readonly string[],
): JsonObject {
  const byPlaceholder = new Map(values.map(({ placeholder }, index) => [placeholder, names[index]]));
  return JSON.parse(JSON.stringify(group), (key, value) =>
    key === "source" ? (byPlaceholder.get(value) ?? value) : value,
  );
}
