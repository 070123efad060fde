/**
 * Renders haproxy.cfg from Marathon's running tasks, for haproxy-bridge. The pipeline is:
 * - served-app.ts extracts what a proxy needs from Marathon's JSON;
 * - plan-haproxy.ts validates it, decides what is served where and lists the problems (pure);
 * - haproxy-template.ts turns the plan into text;
 * - install-config.ts has haproxy check the text, replaces the file atomically and reloads.
 *
 * daemon.ts decides when this runs. Nothing here contacts Mesos, and any Marathon's response is enough.
 */
import Handlebars from "handlebars";
import type { AppHost } from "../certificates/certificate-orders.ts";
import type { Problem } from "../problem.ts";
import type { ServedApp } from "../served-app.ts";
import { renderApiBackend } from "./api-backend.ts";
import { haproxyTemplate, vipsTemplate } from "./haproxy-template.ts";
import type { HaproxyOptions } from "./haproxy-view.ts";
import { planHaproxy } from "./plan-haproxy.ts";

export interface RenderedHaproxy {
  readonly text: string;
  readonly internalPorts: readonly number[];
  readonly problems: readonly Problem[];
  /** The full host names that route to apps. */
  readonly hosts: readonly AppHost[];
}

/** `template` is a Handlebars template over `HaproxyView`, by default the built-in one. Throws if it is invalid. */
export function renderHaproxy(
  apps: readonly ServedApp[],
  options: HaproxyOptions,
  template: string = haproxyTemplate,
): RenderedHaproxy {
  const { view, ...more } = planHaproxy(apps, options);
  const problems = [...more.problems];
  const api = options.api && view.front ? renderApiBackend(options.api, options, problems) : "";
  const vips = view.vips === null ? "" : renderVips(view);
  return { text: compiled(template)(view) + api + vips, ...more, problems };
}

const renderVips = Handlebars.compile(vipsTemplate, { noEscape: true, strict: true });

let last: { readonly template: string; readonly render: (view: unknown) => string } | undefined;

/**
 * Caches the compiled template. Compiling is slower than rendering and leaks generated code, and a bridge only ever has
 * one template.
 */
function compiled(template: string): (view: unknown) => string {
  if (last?.template !== template) {
    const render = Handlebars.compile(template, { noEscape: true, strict: true, knownHelpersOnly: false });
    last = { template, render };
  }
  return last.render;
}
