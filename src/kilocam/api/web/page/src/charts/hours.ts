// Loads the hours of a chart, and names their parts.
import { api } from "../api";
import { ChartHourOut } from "../operations";
import { Filters, toRequest } from "./filters";
import { classFamily, className } from "../ui/classes";
import { formatDay, formatMinute, zoneName } from "../format";
import { useLoad } from "../ui/useLoad";
import { language, t } from "../i18n";

const REFRESH_MS = 120_000;

/** The day comes first, because a usual day needs seven more. Give the component a key for its filters. */
export function useHours(filters: Filters) {
  const load = (usual: boolean) => api("count_by_hour", { ...toRequest(filters), usual });
  const first = useLoad(() => load(false));
  const isToday = filters.day === formatDay(Date.now());
  const whole = useLoad(async () => first.data && load(true), [first.data], isToday ? REFRESH_MS : 0);
  return {
    hours: (whole.data ?? first.data)?.hours,
    silent: (whole.data ?? first.data)?.silent_regions?.join(", ") ?? "",
    hasUsual: !!whole.data,
    trouble: first.trouble || whole.trouble,
  };
}

/** One colour of the bars. */
export type Series = { name: string; colour: string; count: (hour: ChartHourOut) => number };

export const sum = (numbers: (number | null)[]): number =>
  numbers.reduce<number>((all, each) => all + (each ?? 0), 0);

export const formatCount = (count: number | null): string =>
  count?.toLocaleString(language, { maximumFractionDigits: count < 10 ? 1 : 0 }) ?? "–";

const DIRECTIONS: Series[] = [
  { name: t("Inward"), colour: "var(--accent)", count: ({ parts }) => parts.left_to_right ?? 0 },
  { name: t("Outward"), colour: "var(--warn)", count: ({ parts }) => parts.right_to_left ?? 0 },
];
const FAMILIES: Series[] = ["person", "vehicle", "animal", "other"].map((family) => ({
  name: family === "other" ? t("Other events") : className(family, 2),
  colour: `var(--${family})`,
  count: ({ parts }) =>
    sum(Object.entries(parts).map(([label, count]) => (classFamily(label) === family ? count : 0))),
}));

export const seriesOf = ({ line }: Filters, hours: ChartHourOut[]): Series[] =>
  line ? DIRECTIONS : FAMILIES.filter(({ count }) => hours.some(count));

/** `14:00`, with the zone where clocks show it twice. */
export function nameHours(hours: ChartHourOut[]): string[] {
  const starts = hours.map(({ start }) => Date.parse(start));
  return starts
    .map(formatMinute)
    .map((name, at, all) =>
      all.indexOf(name) === all.lastIndexOf(name) ? name : `${name} ${zoneName(starts[at]!)}`,
    );
}

/** A count of some hours, which is a lower limit if a line could not count in one of them. */
export const formatLeast = (count: number | null, hours: ChartHourOut[]): string =>
  count !== null && hours.some(({ uncountable }) => uncountable) ? t("at least {0}", formatCount(count)) : formatCount(count);

export const describeState = ({ state, analysed }: ChartHourOut, silent: string): string =>
  ({
    complete: "",
    partial: silent ? t("Without {0}", silent) : t("About {0} % analysed", Math.round(100 * analysed)),
    running: t("so far"),
    not_analysed: t("Recorded, but not analysed"),
    no_data: silent ? t("Without {0}", silent) : t("No footage, or analysis did not run"),
    no_rule: t("The rule did not exist yet"),
    future: t("Still to come"),
  })[state];
