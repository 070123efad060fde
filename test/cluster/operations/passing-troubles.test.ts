/** What is over, or only looks like a fault for a moment, beside the fault that it looks like. */
import { expect, test } from "vitest";
import { withRestartsMeanwhile } from "../../../src/cluster/operations/look/look-again.ts";
import { ago, app, diagnosed } from "./support/cluster.ts";
import { look, unit } from "./support/printed-look.ts";

test.each([
  ["its front disabled", "http-in,FRONTEND,PAUSED,,", ["app-unserved"]],
  ["a service port shut down", "www-10000,FRONTEND,STOP,,", ["app-unserved"]],
  ["all closed for a reload", "stats,FRONTEND,STOP,,\nhttp-in,FRONTEND,STOP,,", []],
])("an HAProxy that has %s", (_, rows, kinds) => {
  const { haproxy } = look({
    "haproxy-check": "code=0",
    "haproxy-mark": "mark=0123456789abcdef\thash=0123456789abcdef",
    "haproxy-backends": rows,
  }).details;
  expect(diagnosed({ hosts: { m1: { details: { haproxy } } } }).map(({ kind }) => kind)).toEqual(kinds);
});

test.each([
  ["has run for long since", [100, 120, 140], 90, []],
  ["was held back, and has just been started", [100, 120, 140], 5, ["app-failing"]],
  ["has not outlasted its pace", [100, 250, 400], 90, ["app-failing"]],
])("an app that ended three times and %s", (_, ends, runsS, kinds) => {
  const instances = [{ id: "www.1", host: "s1", state: "TASK_RUNNING", stagedAt: ago(runsS) }];
  const ended = ends.map((seconds) => ({ app: "/www", at: ago(seconds) }));
  const found = diagnosed({ apps: [app("/www", { instances })], mesos: { ended } });
  expect(found.map(({ kind }) => kind)).toEqual(kinds);
});

test.each([
  ["zookeeper", "active", { state: "active", startedAt: ago(1) }, true],
  ["marathon", "unhealthy", { state: "deactivating", startedAt: ago(900) }, true],
  ["marathon", "unhealthy", { state: "active", startedAt: ago(899) }, false],
])(
  "%s is %s and mute, and then %j: it was restarted meanwhile: %s",
  async (name, state, then, isRestarted) => {
    const services = look({ units: unit(name, {}) }).services.map((each) => ({
      ...each,
      state,
      startedAt: ago(900),
    }));
    const later = services.map((each) => ({ ...each, ...then }));
    const report = await withRestartsMeanwhile(
      { host: "m1", zooKeeper: "none", services },
      async () => later,
    );
    expect(report.services).toMatchObject([isRestarted ? then : { state }]);
  },
);
