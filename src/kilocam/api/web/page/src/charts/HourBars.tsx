// A bar for each hour, and the line of a usual day. They are elements of the page, so that each bar is a link.
import { ComponentChildren } from "preact";
import { ChartHourOut } from "../operations";
import { Filters, addressOfHour } from "./filters";
import { Series, describeState, formatCount, formatLeast, nameHours } from "./hours";
import { t } from "../i18n";

const MAX_GRID_LINES = 5;
const STEPS: Record<string, number> = { ArrowLeft: -1, ArrowRight: 1 };

export type Charted = { hours: ChartHourOut[]; series: Series[]; filters: Filters; silent: string };

/** Round numbers from 0 to the first that is not below `highest`. */
export function gridValues(highest: number): number[] {
  const least = Math.max(1, highest / MAX_GRID_LINES);
  const power = 10 ** Math.floor(Math.log10(least));
  const step = [1, 2, 5, 10].map((each) => each * power).find((each) => each >= least)!;
  return Array.from({ length: Math.ceil(highest / step) + 1 }, (_, at) => at * step);
}

/** The chart is one stop of the Tab key. */
function moveFocus(event: KeyboardEvent): void {
  const step = !event.altKey && !event.metaKey && STEPS[event.key];
  if (!step) return;
  event.preventDefault();
  const bars = [...(event.currentTarget as Element).querySelectorAll<HTMLElement>("a[href]")];
  bars[bars.indexOf(event.target as HTMLElement) + step]?.focus();
}

/** Steps, with a break where the usual count is not known. */
const usualPath = (hours: ChartHourOut[], top: number): string =>
  hours
    .map(({ usual }, at) =>
      usual === null ? "" : `${hours[at - 1]?.usual == null ? "M" : "L"}${at} ${1 - usual / top}h1`,
    )
    .join("");

type Plot = { grid: number[]; children: ComponentChildren[]; line?: ComponentChildren };

/** Scale and grid lines around some bars. In `line`, a bar is 1 wide and the plot 1 high. */
export const BarPlot = ({ grid, children, line }: Plot) => (
  <div class="hour-plot">
    <div class="hour-scale" aria-hidden="true">
      {grid.map((value) => (
        <span key={value}>{formatCount(value)}</span>
      ))}
    </div>
    <div class="hour-bars" onKeyDown={moveFocus}>
      {children}
      <svg viewBox={`0 0 ${children.length} 1`} preserveAspectRatio="none" aria-hidden="true">
        <path d={grid.map((value) => `M0 ${value / grid.at(-1)!}H${children.length}`).join("")} />
        {line}
      </svg>
    </div>
  </div>
);

export function HourBars({ hours, series, filters, silent }: Charted) {
  const grid = gridValues(Math.max(2, ...hours.flatMap(({ count, usual }) => [count ?? 0, usual ?? 0])));
  const top = grid.at(-1)!;
  const names = nameHours(hours);
  return (
    <BarPlot grid={grid} line={<path class="usual" data-testid="usual" d={usualPath(hours, top)} />}>
      {hours.map((hour, at) => (
        <a
          key={hour.start}
          href={hour.state === "future" ? undefined : addressOfHour(filters, hour)}
          tabIndex={at ? -1 : 0}
          data-testid="hour"
          data-state={hour.state}
        >
          {series.map(({ name, colour, count }) => (
            <div key={name} style={{ height: `${(100 * count(hour)) / top}%`, backgroundColor: colour }} />
          ))}
          <small aria-hidden="true">{/\d+/.exec(names[at]!)?.[0]}</small>
          <HourFacts name={names[at]!} {...{ hour, series, silent }} />
        </a>
      ))}
    </BarPlot>
  );
}

type Facts = { name: string; hour: ChartHourOut; series: Series[]; silent: string };

/** The tooltip, and the link's name for screen readers. */
function HourFacts({ name, hour, series, silent }: Facts) {
  const lines = [
    ...(hour.count === null ? [] : series.map((each) => `${each.name}: ${formatLeast(each.count(hour), [hour])}`)),
    hour.usual !== null && `${t("Usual day")}: ${formatCount(hour.usual)}`,
    describeState(hour, silent),
  ];
  return (
    <span class="hour-facts">
      <b>{name}</b>
      {["", ...lines.filter(Boolean)].join("\n")}
    </span>
  );
}
