/** The integration tests that run against each version in table.ts. */
import { type Age, ages, type ProgramName } from "./table.ts";

export interface Suite {
  readonly name: string;
  readonly versions: Readonly<Partial<Record<ProgramName, Age>>>;
  /** Paths under test/, without `.integration.test.ts`. */
  readonly files: readonly string[];
  /** Parts of the names of tests that do not apply. Every other test must pass. */
  readonly except?: readonly string[];
}

const under = (directory: string, ...names: readonly string[]) => names.map((name) => `${directory}/${name}`);

const docker = (age: Age): Suite => ({
  name: `docker ${age}`,
  // Docker's client uses buildx from version 23 on.
  versions: age === "newest" ? { docker: age, buildx: age } : { docker: age },
  files: [
    "cli/commands/apps/app-images",
    "cli/commands/apps/app-images.remote",
    "cluster/images/build-image",
    "cluster/standalone/image-pull",
    ...under(
      "scheduler/mesos/agent",
      "docker/docker-container.real-docker",
      "docker/docker-open-files",
      "cleanup/docker-cleanup",
      "containers/with-secrets",
      "exec/docker-exec",
    ),
  ],
  // With DOCKER_BUILDKIT=0, this client ignores such an option.
  except: age === "oldest" ? ["because an option needs BuildKit"] : [],
});

const oldestBuildx: Suite = {
  name: "buildx oldest",
  versions: { docker: "newest", buildx: "oldest" },
  files: ["cluster/images/build-image"],
};

const compose = (age: Age): Suite => ({
  name: `compose ${age}`,
  versions: { compose: age },
  files: ["cli/commands/apps/app-convert.compose", ...under("cluster/compose", "keys", "read-project")],
  // Debian 13's Compose accepts gw_priority, but omits it from the project.
  except: age === "oldest" ? ["include nearly all keys of the support tables", "gw_priority"] : [],
});

const restic = (age: Age): Suite => ({
  name: `restic ${age}`,
  // The volume tests run their apps in containers.
  versions: { restic: age, docker: age },
  files: ["scheduler/restic/restic", "scheduler/marathon/volumes/volume-service.files"],
  // restic 0.11 has only format 1.
  except: age === "oldest" ? ["gets format 1 on request"] : [],
});

const prometheus = (age: Age): Suite => ({
  name: `prometheus ${age}`,
  versions: { prometheus: age, alertmanager: age },
  files: under("roles/monitoring", "alerts", "stack"),
});

const haproxy = (age: Age): Suite => ({
  name: `haproxy ${age}`,
  versions: { haproxy: age },
  files: under(
    "scheduler/haproxy-bridge",
    "bridge",
    "bridge.entry-points",
    "bridge.open-connections",
    "certificates/acme-certificates",
    "config/health-checks",
    "config/label-rules",
    "config/render-haproxy",
    "config/route-maps",
    ...(age === "newest" ? ["http-detector"] : []),
    "runtime/former-instances",
    "runtime/ingress-health",
  ),
  // HTTP detection needs HAProxy 2.4, and adding a server without a reload needs 2.6.
  except:
    age === "oldest"
      ? ["instances without a reload", "when HAProxy cannot be reloaded", "after a runtime API update"]
      : [],
});

export const suites: readonly Suite[] = [
  ...[compose, haproxy, prometheus, restic, docker].flatMap((suite) => ages.map(suite)),
  oldestBuildx,
];
