/** The graphs of an app or a host, with their range selector. */
import { useState } from "preact/hooks";
import { decisionText } from "../../shared/autoscale.ts";
import type { ScalingDecision } from "../../shared/marathon.ts";
import type { GraphData, Graphs } from "../../shared/monitoring.ts";
import { plural } from "../../shared/text.ts";
import { usePolledApi } from "../api/live.ts";
import { encodeIdForPath, linkWith, type Route } from "../route.ts";
import { replaceRoute } from "../use-route.ts";
import { Empty, LoadError } from "../widgets/components.tsx";
import { isNotFound } from "../widgets/list-page.tsx";
import {
  appGraphs,
  describeLines,
  type GraphSpec,
  hostGraphs,
  linesOf,
  momentText,
  ranges,
} from "./graph-specs.ts";
import { MonitoringHint } from "./monitoring-hint.tsx";
import { Plot } from "./plot.tsx";

const everyMs = 30_000;

interface Scalings {
  /** Marked in each graph. */
  readonly scalings?: readonly ScalingDecision[] | undefined;
}

export const AppGraphPanel = ({
  id,
  marathon,
  ...rest
}: { id: string; route: Route; marathon: string } & Scalings) => (
  <GraphPanel path={`${marathon}/v2/graphs/apps${encodeIdForPath(id)}`} specs={appGraphs} {...rest} />
);

export const HostGraphPanel = ({
  host,
  route,
  marathon,
}: {
  host: string;
  route: Route;
  marathon: string;
}) => (
  <GraphPanel
    path={`${marathon}/v2/graphs/hosts/${encodeURIComponent(host)}`}
    specs={hostGraphs}
    route={route}
  />
);

interface GraphPanelProps<Name extends string> extends Scalings {
  readonly path: string;
  readonly specs: readonly GraphSpec<Name>[];
  readonly route: Route;
}

function GraphPanel<Name extends string>({ path, specs, route, scalings }: GraphPanelProps<Name>) {
  const range = ranges.find(({ id }) => id === route.query.get("range")) ?? ranges[0];
  const live = usePolledApi<Graphs<Name>>(`${path}?seconds=${range.seconds}`, everyMs);
  const { value, error } = live;
  if (isNotFound(error) || value?.enabled === false) return <MonitoringHint />;
  return (
    <section aria-label="Graphs">
      <div class="bar">
        <select
          aria-label="Time range"
          value={range.id}
          onChange={(event) => replaceRoute(linkWith(route, { range: event.currentTarget.value }))}
        >
          {ranges.map(({ id, name }) => (
            <option key={id} value={id}>
              Last {name}
            </option>
          ))}
        </select>
        <DeploymentKey times={value?.deployments ?? []} />
      </div>
      <LoadError of={[live]} />
      {value === undefined ? null : (
        <div class="graphs">
          {specs.map((spec) => (
            <Graph key={spec.title} spec={spec} measured={value} period={range.name} scalings={scalings} />
          ))}
        </div>
      )}
      {value === undefined && error === undefined ? <Empty>Loading…</Empty> : null}
    </section>
  );
}

const DeploymentKey = ({ times }: { times: readonly number[] }) =>
  times.length === 0 ? null : (
    <span class="key deployment">
      {plural(times.length, "deployment")}, last on {momentText(Math.max(...times))}
    </span>
  );

interface GraphProps<Name extends string> extends Scalings {
  readonly spec: GraphSpec<Name>;
  readonly measured: GraphData<Name>;
  readonly period: string;
}

/** The caption shows the values under the pointer, or else the latest ones. */
function Graph<Name extends string>({ spec, measured, period, scalings = [] }: GraphProps<Name>) {
  const [pointed, setPointed] = useState<number>();
  const { title, unit, emptyText } = spec;
  const { times, deployments } = measured;
  const lines = linesOf(spec, measured);
  const pointedTime = pointed === undefined ? undefined : times[pointed];
  const secondsOf = ({ at }: ScalingDecision): number => Date.parse(at) / 1000;
  const step = (times[1] ?? 0) - (times[0] ?? 0);
  const scaling = scalings.find((one) => Math.abs(secondsOf(one) - (pointedTime ?? 0)) <= step);
  return (
    <figure class="graph" aria-label={title}>
      <figcaption>
        <b>{title}</b>
        <span class="quiet">
          {pointedTime === undefined ? "" : momentText(pointedTime)}
          {scaling === undefined ? "" : `, autoscaled ${decisionText(scaling)}`}
        </span>
        <span class="links">
          {lines.map(({ label, variant, values }) => {
            const value = values.at(pointed ?? -1) ?? null;
            return (
              <span key={label} class={`key ${variant}-line`}>
                {label} <b>{value === null ? "no data" : unit.text(value)}</b>
              </span>
            );
          })}
        </span>
      </figcaption>
      {lines.length === 0 ? (
        <Empty>{emptyText}</Empty>
      ) : (
        <Plot
          label={`${title} in the last ${period}. ${describeLines(lines, unit)}`}
          unit={unit}
          times={times}
          lines={lines}
          marks={deployments}
          minorMarks={scalings.map(secondsOf)}
          onPoint={setPointed}
        />
      )}
    </figure>
  );
}
