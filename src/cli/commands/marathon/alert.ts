/** `provision alert …`: the alerts of the monitoring role. */
import { ProvisionError } from "../../../base/errors/errors.ts";
import { exitCodes } from "../../../base/errors/exit-codes.ts";
import { stripControls } from "../../../base/text/strip-controls.ts";
import { systemClock } from "../../../base/time/clock.ts";
import { formatDuration } from "../../../base/time/format-time.ts";
import { parseDurationMs } from "../../../base/time/parse-duration.ts";
import { type Alerts, fetchAlerts, silenceAlerts } from "../../../cluster/client/alert-client.ts";
import { diagnosisText } from "../../../cluster/doctor/finding.ts";
import { jsonLine } from "../../../provisioning/reporting/mask-secrets.ts";
import { absoluteId } from "../../../scheduler/marathon/model/path-id.ts";
import type { SilenceRequest } from "../../../scheduler/marathon/monitoring/silences.ts";
import type { Command } from "../../io.ts";
import { badUsage, type ParsedOptions } from "../../options/parse-options.ts";
import type { AppCommandContext } from "./app-command-context.ts";
import { marathonCommand } from "./marathon-command.ts";

export const alertCommand: Command = marathonCommand({
  name: "alert",
  subcommands: {
    list: {
      takes: "",
      summary: "List the firing alerts and the silences",
      specs: [{ long: "json", help: "print JSON" }],
      load: async () => listAlerts,
    },
    test: {
      takes: "",
      summary: "Send a test alert from a master, and report whether each receiver accepted it",
      specs: [],
      load: async () => testAlert,
    },
    silence: {
      takes: "[ALERT]",
      summary: "Send no notifications for a while about the alerts that match the name and all options",
      specs: [
        { long: "app", takes: "ID", help: "match this app, or the apps of this group" },
        { long: "job", takes: "ID", help: "match this job" },
        { long: "host", takes: "HOST", help: "match this host" },
        { long: "all", help: "match every alert" },
        {
          long: "for",
          takes: "DURATION",
          help: "how long the silence lasts, such as 30m or 2d (default: 1h)",
        },
        { long: "comment", takes: "TEXT", help: "the reason, for alert list" },
        { long: "end", help: "end the silence that has the same name and options" },
      ],
      check: (words, options) => void silenceRequestOf(words, options),
      load: async () => silence,
    },
  },
  synonyms: { ls: "list", show: "list", status: "list", mute: "silence", snooze: "silence", send: "test" },
});

async function requireAlerts({ marathon }: AppCommandContext, action: string): Promise<Alerts> {
  const found = await fetchAlerts(marathon);
  if (found.enabled) return found;
  throw new ProvisionError({
    code: "marathon-refused",
    action,
    state: "this cluster has no monitoring",
    fix: "set monitoring_enabled: true and monitoring_webhook_url, and run provision INVENTORY",
  });
}

const matchText = (match: Readonly<Record<string, string | undefined>>): string =>
  Object.entries(match)
    .flatMap(([field, value]) => (value === undefined ? [] : field === "name" ? value : `${field} ${value}`))
    .join(", ") || "all alerts";

async function listAlerts(call: AppCommandContext): Promise<number> {
  const { io, options } = call;
  const { alerts, silences } = await requireAlerts(call, "list the alerts");
  if (options.has("json")) {
    io.stdout(jsonLine({ alerts, silences }));
    return exitCodes.fine;
  }
  const now = systemClock.now();
  const left = (until: string): string => `for another ${formatDuration(Date.parse(until) - now)}`;
  const blocks = alerts.map(({ name, summary, description, fix, since, silencedUntil }) => {
    const what = `${name}: ${summary}${silencedUntil === undefined ? "" : ` (silenced ${left(silencedUntil)})`}`;
    return diagnosisText(
      { what, since: Date.parse(since), why: description, fix, follows: [] },
      now,
      io.isTTY ? io.columns : undefined,
    );
  });
  const lines = silences.map(
    ({ match, until, createdBy, comment }) =>
      `${stripControls(`silenced ${left(until)}: ${matchText(match)} (${createdBy}: ${comment})`)}\n`,
  );
  io.stdout(
    [...(blocks.length === 0 ? ["no alerts are firing\n"] : blocks), lines.join("")]
      .filter(Boolean)
      .join("\n"),
  );
  return exitCodes.fine;
}

async function testAlert(call: AppCommandContext): Promise<number> {
  const { cluster, io } = call;
  if (cluster === undefined)
    throw badUsage(
      "alert test cannot use a Marathon URL",
      "it sends the alert from a master, over SSH",
      "use -i INVENTORY",
    );
  const { alerts } = await requireAlerts(call, "send a test alert");
  const { mastersAsRoot } = await import("../../cluster-access/root-access.ts");
  const { testDelivery } = await import("../../../cluster/operations/test-delivery.ts");
  const { master, deliveries } = await testDelivery(mastersAsRoot(cluster.request, io), io.signal);
  for (const { integration, error } of deliveries)
    io.stdout(
      `${stripControls(`${integration}: ${error === undefined ? "delivered" : "failed"} from ${master}${error ? `: ${error}` : ""}`)}\n`,
    );
  if (deliveries.length === 0)
    io.stderr(
      "no receiver is configured: set monitoring_webhook_url, monitoring_slack_url or monitoring_email_to\n",
    );
  for (const { name, summary } of alerts)
    if (name === "MonitoringDown") io.stderr(`warning: ${stripControls(summary)}\n`);
  const isDelivered = deliveries.length > 0 && deliveries.every(({ error }) => error === undefined);
  return isDelivered ? exitCodes.fine : exitCodes.hostFailed;
}

function silenceRequestOf([name]: readonly string[], options: ParsedOptions): SilenceRequest {
  const app = options.value("app");
  const match = { name, app: app && absoluteId(app), job: options.value("job"), host: options.value("host") };
  if (Object.values(match).some((value) => value !== undefined) === options.has("all"))
    throw badUsage(
      "alert silence needs either --all, or an alert's name, --app, --job or --host",
      undefined,
      "provision alert silence --app /shop --for 2h",
    );
  if (options.has("end") && (options.has("for") || options.has("comment")))
    throw badUsage("--end cannot be used with --for or --comment", "it ends the silence now");
  const duration = options.value("for") ?? "1h";
  const seconds = Math.ceil((parseDurationMs(duration) ?? 0) / 1000);
  if (seconds === 0)
    throw badUsage(`invalid duration "${duration}"`, "--for takes a number and a unit", "--for 30m");
  return { match, seconds: options.has("end") ? 0 : seconds, comment: options.value("comment") };
}

async function silence(call: AppCommandContext): Promise<number> {
  const { marathon, words, options, io, cluster } = call;
  const request = silenceRequestOf(words, options);
  const { host } = request.match;
  if (host !== undefined && cluster?.inventory.hosts.has(host) === false && request.seconds > 0)
    throw badUsage(`the inventory has no host "${host}"`, "--host takes an inventory name");
  await requireAlerts(call, "silence the alerts");
  const { replaced } = await silenceAlerts(marathon, request);
  const subject = stripControls(matchText(request.match));
  if (request.seconds === 0 && replaced === 0)
    throw badUsage(
      `there is no silence for ${subject}`,
      "--end needs the silence's own name and options",
      "provision alert list",
    );
  io.stdout(
    request.seconds === 0
      ? `ended the silence: ${subject}\n`
      : `silenced for ${formatDuration(request.seconds * 1000)}: ${subject}\n`,
  );
  return exitCodes.fine;
}
