// Ranges of hours in a week: their two forms in the API, their words, and their place in a drawing.
import { ActiveHours, WeeklyRange, WeeklySchedule } from "../operations";
import { formatTimeOfDay } from "../format";
import { language, t } from "../i18n";

export type Range = Required<WeeklyRange>;
export type Times = { hours?: ActiveHours | null; schedule?: WeeklySchedule | null };
export const ALWAYS: Range = { start: "00:00", end: "00:00", days: [0, 1, 2, 3, 4, 5, 6] };
export const DAY_NAMES = ALWAYS.days.map(
  (day) => new Date(2024, 0, 1 + day).toLocaleDateString(language, { weekday: "short" }), // from a Monday on
);
export const SUN: Record<string, string> = { sunset: t("sunset"), sunrise: t("sunrise") };
export const DAY_MINUTES = 24 * 60;

export const followsSun = ({ start, end }: Range): boolean => start in SUN || end in SUN;
export const rangesOf = ({ hours, schedule }: Times): Range[] =>
  (schedule?.ranges ?? [hours]).map((each) => ({ ...ALWAYS, ...each }));

/** One range by the clock is `hours`; all else is a `schedule`. */
export const timesOf = (ranges: Range[], location?: WeeklySchedule["location"]) =>
  ranges[1] || ranges.some(followsSun)
    ? { hours: undefined, schedule: { ranges, location } }
    : { hours: ranges[0], schedule: null };

function describeRange({ start, end, days }: Range): string {
  const isDaily = !days.length || new Set(days).size === DAY_NAMES.length;
  const names = [...days].sort().map((day) => DAY_NAMES[day]);
  const isRun = days.length > 2 && Math.max(...days) - Math.min(...days) === days.length - 1;
  return [
    !isDaily && (isRun ? `${names[0]}–${names.at(-1)}` : names.join(", ")),
    (start !== end || (!isDaily && start !== "00:00")) && t("{0} to {1}", SUN[start] ?? formatTimeOfDay(start), SUN[end] ?? formatTimeOfDay(end)),
  ]
    .filter(Boolean)
    .join(" ");
}

/** `Mon–Fri 20:00 to 08:00; Sat, Sun`; empty if that is always. */
export function describeTimes(times: Times): string {
  const texts = rangesOf(times).map(describeRange);
  return texts.every(Boolean) ? texts.join("; ") : "";
}

/** The sun is drawn at 06:00 and 18:00. */
const minuteOf = (time: string): number =>
  ({ sunrise: 360, sunset: 1080 })[time] ?? Number(time.slice(0, 2)) * 60 + Number(time.slice(3));

export const clockAt = (minute: number): string => new Date(minute * 60_000).toISOString().slice(11, 16);

/** The first and the last minute of each part of a range on one day. */
export function partsOn(day: number, { start, end, days }: Range): [number, number][] {
  const [from, to] = [minuteOf(start), minuteOf(end)];
  const [today, yesterday] = [day, (day + 6) % 7].map((each) => !days.length || days.includes(each));
  if (from < to) return today ? [[from, to]] : [];
  const parts: [number, number][] = [today ? [from, DAY_MINUTES] : [0, 0], [0, yesterday ? to : 0]];
  return parts.filter(([first, last]) => first < last);
}
