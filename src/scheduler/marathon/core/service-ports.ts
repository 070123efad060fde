/** Service ports: one number for an app's port in the whole cluster. */
import { type AppSpec, portsOf, usesHostNetwork } from "../model/app.ts";
import type { MarathonState, Settings } from "./state.ts";

type PortRange = Pick<Settings, "servicePortMin" | "servicePortMax">;

/** By the apps that they are of: who posts hundreds, one after another, has them counted once. */
const kept = new WeakMap<MarathonState["apps"], ServicePorts>();

/** Those at which the proxies serve an app in the place of its service ports. */
export const portsByLabel = ({ labels }: Pick<AppSpec, "labels">): readonly number[] =>
  Object.entries(labels)
    .filter(([name, value]) => /^HAPROXY_\d+_PORT$/.test(name) && /^\d+$/.test(value.trim()))
    .map(([, value]) => Number(value));

/** Which numbers are given away, while one request after another asks for some. */
export class ServicePorts {
  /** How many ports of apps have a number: who says it himself may share it. */
  readonly #holders = new Map<number, number>();
  /** And how many labels name it: it is given to nobody anew, and who has it keeps it. */
  readonly #labels = new Map<number, number>();
  /** Those that apps had: given anew only when no others are left, as an app that goes back to a version asks for them again. */
  readonly #former = new Set<number>();
  readonly #settings: PortRange;
  /** Below it nothing is free. */
  #lowest: number;

  constructor(apps: Iterable<AppSpec>, settings: PortRange, former: readonly AppSpec[] = []) {
    this.#settings = settings;
    this.#lowest = settings.servicePortMin;
    for (const app of apps) this.#count(app, 1);
    for (const app of former) this.#remember(app);
  }

  /** The caller's own: if his change comes to nothing, the next one counts anew. */
  static of({ apps, settings, versions }: MarathonState): ServicePorts {
    const found = kept.get(apps) ?? new ServicePorts(apps.values(), settings, [...versions.values()].flat());
    kept.delete(apps);
    return found;
  }

  /** Once the apps are what they were assigned, and those that are `gone` are gone. */
  keepFor({ apps }: MarathonState, gone: readonly AppSpec[]): void {
    for (const app of gone) {
      this.#count(app, -1);
      this.#remember(app);
    }
    kept.set(apps, this);
  }

  #remember(app: AppSpec): void {
    for (const { servicePort } of portsOf(app)) if (this.#isFree(servicePort)) this.#former.add(servicePort);
  }

  #count(app: AppSpec, by: 1 | -1): void {
    const add = (counts: Map<number, number>, port: number): void => {
      counts.set(port, (counts.get(port) ?? 0) + by);
      if (by === -1 && port >= this.#settings.servicePortMin) this.#lowest = Math.min(this.#lowest, port);
    };
    for (const { servicePort } of portsOf(app)) add(this.#holders, servicePort);
    for (const port of portsByLabel(app)) add(this.#labels, port);
  }

  /** The numbers that an app did not have before, and that others have too. */
  sharedAnew(app: AppSpec, before: AppSpec | undefined): readonly number[] {
    const own = portsOf(app).map(({ servicePort }) => servicePort);
    const had = new Set(before === undefined ? [] : portsOf(before).map(({ servicePort }) => servicePort));
    return [...new Set(own)].filter((port) => {
      const holders = port === 0 || had.has(port) ? 0 : (this.#holders.get(port) ?? 0);
      return holders > 1 && holders > own.filter((one) => one === port).length;
    });
  }

  #isFree = (port: number): boolean => (this.#holders.get(port) ?? 0) === 0;

  /**
   * Puts numbers where the app asks for any; ports that it had before stay, by their names, else by their places.
   * 0 stays where all numbers are given away: whoever took them must not keep others from running. `last`: what it was
   * when it was removed.
   */
  assign<App extends AppSpec>(app: App, before: AppSpec | undefined, last = before): App {
    const had = formerPorts(app, last);
    if (before !== undefined) this.#count(before, -1);
    this.#count(app, 1);
    const take = (port: number): number => {
      this.#holders.set(port, 1);
      return port;
    };
    // Those that stay come first, or a new port before them would get one of their numbers.
    const staying = portsOf(app).map(({ servicePort: wanted }, index) => {
      if (wanted !== 0) return wanted;
      const old = had[index];
      return old !== undefined && (old === 0 || this.#isFree(old)) ? take(old) : undefined;
    });
    const assigned = withServicePorts(app, (index) => staying[index] ?? take(this.#lowestFree()));
    if (before !== undefined) this.#remember(before);
    return assigned;
  }

  #lowestFree(): number {
    const { servicePortMax: max } = this.#settings;
    const isTaken = (port: number): boolean =>
      !this.#isFree(port) || (this.#labels.get(port) ?? 0) > 0 || this.#former.has(port);
    while (this.#lowest <= max && isTaken(this.#lowest)) this.#lowest += 1;
    if (this.#lowest <= max) return this.#lowest;
    if (this.#former.size === 0) return 0;
    this.#former.clear();
    this.#lowest = this.#settings.servicePortMin;
    return this.#lowestFree();
  }
}

/** For each port of `app`, the number that it had. */
function formerPorts(app: AppSpec, last: AppSpec | undefined): readonly (number | undefined)[] {
  const before = last === undefined ? [] : portsOf(last);
  const named = portsOf(app).map(({ name }) => (name ? before.find((one) => one.name === name) : undefined));
  return named.map(
    (same, index) => (same ?? (named.includes(before[index]) ? undefined : before[index]))?.servicePort,
  );
}

function withServicePorts<App extends AppSpec>(app: App, choose: (index: number) => number): App {
  if (usesHostNetwork(app)) {
    const portDefinitions = app.portDefinitions.map((definition, index) => ({
      ...definition,
      port: choose(index),
    }));
    return { ...app, portDefinitions };
  }
  const { container } = app;
  if (container?.portMappings === undefined) return app;
  const portMappings = container.portMappings.map((mapping, index) => ({
    ...mapping,
    servicePort: choose(index),
  }));
  return { ...app, container: { ...container, portMappings } };
}
