/** Draws time series on a canvas with uPlot. */
import { useEffect, useRef } from "preact/hooks";
import type UPlot from "uplot";
import { isolatedIndexes, type LineWithValues, tickText, type Unit } from "./graph-specs.ts";

interface PlotProps {
  /** The text alternative. */
  readonly label: string;
  readonly unit: Unit;
  readonly times: readonly number[];
  readonly lines: readonly LineWithValues[];
  /** The times to mark with a vertical line. */
  readonly marks: readonly number[];
  /** Like `marks`, in gray. */
  readonly minorMarks?: readonly number[];
  /** Called with the index of the time under the pointer, or with undefined when the pointer leaves. */
  readonly onPoint: (index: number | undefined) => void;
}

export function Plot(props: PlotProps) {
  const box = useRef<HTMLDivElement>(null);
  const plot = useRef<UPlot | undefined>(undefined);
  const latest = useRef(props);
  latest.current = props;
  useEffect(() => {
    const element = box.current;
    if (element === null) return;
    let isRemoved = false;
    const resize = async (): Promise<void> => {
      // Loaded late, because uPlot throws on load if the browser reports an invalid locale. That must not stop the console.
      const { default: Library } = await import("uplot");
      const size = { width: element.clientWidth, height: element.clientHeight };
      if (isRemoved || size.width === 0) return;
      if (plot.current !== undefined) plot.current.setSize(size);
      else
        plot.current = new Library(
          { ...size, ...optionsOf(element, latest) },
          columnsOf(latest.current),
          element,
        );
    };
    const resizes = new ResizeObserver(() => void resize());
    resizes.observe(element);
    const theme = matchMedia("(prefers-color-scheme: dark)");
    const repaint = (): void => plot.current?.redraw();
    theme.addEventListener("change", repaint);
    return () => {
      isRemoved = true;
      resizes.disconnect();
      theme.removeEventListener("change", repaint);
      plot.current?.destroy();
      plot.current = undefined;
    };
    // uPlot takes its list of series only once.
  }, [props.lines.map(({ series }) => series).join()]);
  useEffect(() => plot.current?.setData(columnsOf(props)), [props.times]);
  return <div class="plot" role="img" aria-label={props.label} ref={box} />;
}

const columnsOf = ({ times, lines }: PlotProps): UPlot.AlignedData => [
  [...times],
  ...lines.map(({ values }) => [...values]),
];

/** Resolves a palette color for the current theme. A canvas understands neither `var()` nor `light-dark()`. */
function resolveColor(element: HTMLElement, name: string, percent = 100): string {
  element.style.color = `color-mix(in srgb, var(--${name}) ${percent}%, transparent)`;
  return getComputedStyle(element).color;
}

const colorNames = { usage: "main", errors: "bad", limit: "quiet" } as const;

function optionsOf(
  element: HTMLElement,
  latest: { readonly current: PlotProps },
): Omit<UPlot.Options, "width" | "height"> {
  const { unit, lines } = latest.current;
  const color = (name: string, percent?: number) => () => resolveColor(element, name, percent);
  const axis: UPlot.Axis = {
    stroke: color("quiet"),
    font: "11px system-ui, sans-serif",
    grid: { stroke: color("line"), width: 1 },
    ticks: { show: false },
  };
  return {
    legend: { show: false },
    padding: [8, 16, 0, 0],
    cursor: { y: false, drag: { x: false, y: false }, points: { show: false }, sync: { key: "graphs" } },
    scales: { y: { range: (_plot, _min, max) => [0, max > 0 ? max * 1.1 : unit.emptyMax] } },
    axes: [
      { ...axis, size: 24, space: 60, values: (_plot, ticks) => ticks.map(tickText) },
      {
        ...axis,
        size: 60,
        space: 24,
        incrs: unit.steps && [...unit.steps],
        values: (_plot, ticks) => ticks.map(unit.text),
      },
    ],
    series: [
      {},
      ...lines.map(
        ({ variant }): UPlot.Series => ({
          stroke: color(colorNames[variant]),
          width: 1.5,
          ...(variant === "limit" ? { dash: [5, 4] } : { fill: color(colorNames[variant], 14) }),
          points: {
            show: false,
            size: 4,
            fill: color(colorNames[variant]),
            filter: ({ data }, index) => isolatedIndexes(data[index] ?? []),
          },
        }),
      ),
    ],
    hooks: {
      drawAxes: [
        (plot) => drawMarks(plot, latest.current.minorMarks ?? [], resolveColor(element, "quiet")),
        (plot) => drawMarks(plot, latest.current.marks, resolveColor(element, "wait")),
      ],
      setCursor: [({ cursor }) => latest.current.onPoint(cursor.idx ?? undefined)],
    },
  };
}

function drawMarks(plot: UPlot, marks: readonly number[], color: string): void {
  const { ctx, bbox } = plot;
  ctx.save();
  ctx.fillStyle = color;
  for (const mark of marks) {
    const x = Math.round(plot.valToPos(mark, "x", true));
    if (x >= bbox.left && x <= bbox.left + bbox.width + 1)
      ctx.fillRect(x, bbox.top, Math.ceil(devicePixelRatio), bbox.height);
  }
  ctx.restore();
}
