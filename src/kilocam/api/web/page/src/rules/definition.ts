// From the form of a rule to the request that stores it.
import { Operations, Schedule } from "../operations";
import { ApiError } from "../api";
import { Draft } from "./useRules";
import { KINDS, Kind, Rule } from "./kinds";
import { Values, newId } from "../ui/Form";
import { cameraZone, slug } from "../format";
import { distance } from "./drawing";
import { ALWAYS, Range, describeTimes } from "../ui/week";
import { readRanges } from "../ui/WeekFields";
import { t } from "../i18n";

type Definition = Omit<Operations["put_rule"][0], "id" | "name" | "kind"> & { kind: Kind };
const DAYS = ["mon", "tue", "wed", "thu", "fri", "sat", "sun"] as const;

/** The fixed name for a new rule, from its title as far as that has Latin letters. */
export function chooseName(title: string, rules: Rule[]): string {
  const words = slug(title).slice(0, 48);
  const name = /^[a-z\d][\w-]*$/.test(words) ? words : `rule-${newId()}`;
  const choices = [name, ...rules.map((_, n) => `${name}-${n + 2}`)];
  return choices.find((each) => !rules.some((rule) => rule.name === each))!;
}

/** Metres from the first corner to the second, and from there to the third. */
export const sidesOf = (ground?: number[][] | null): string[] =>
  ground ? [0, 1].map((n) => String(Number(distance(ground[n]!, ground[n + 1]!).toFixed(2)))) : [];

export function rangesOfRule(schedule?: Schedule | null): Range[] {
  if (!schedule?.hours?.length) return [ALWAYS];
  return schedule.hours.map(({ from, to, days }) => ({
    start: from,
    end: to.replace("24:", "00:"),
    days: days.map((day) => DAYS.indexOf(day)),
  }));
}

export const clockOf = (schedule?: Schedule | null): string =>
  schedule?.hours?.length ? (schedule.time_zone ?? "UTC") : cameraZone();

function readSchedule(values: Values, before?: Schedule | null): Schedule | null | undefined {
  if (!values.has("ranges")) return before;
  const ranges = readRanges(values);
  if (!describeTimes({ schedule: { ranges } })) return null;
  const hours = ranges.flatMap(({ start, end, days }) => {
    const part = (from: string, to: string, later = 0) => ({ from, to, days: days.map((day) => DAYS[(day + later) % 7]!) });
    if (end === "00:00") return part(start, "24:00");
    // A rule has no range of 24 hours across midnight.
    return start === end ? [part(start, "24:00"), part("00:00", end, 1)] : part(start, end);
  });
  return { time_zone: clockOf(before), hours };
}

/** The API also takes areas that are no rectangles. They stay while their sides do. */
function readGround({ text }: Values, before?: number[][] | null): number[][] {
  const [wide, long] = [Number(text("width")), Number(text("length"))];
  if (before && sidesOf(before).join() === `${wide},${long}`) return before;
  return [[0, 0], [wide, 0], [wide, long], [0, long]];
}

export function readDefinition(values: Values, { kind, points, rule }: Draft): Definition {
  const { text, all } = values;
  const { shape, how } = KINDS[kind];
  if (shape && points.length < shape.least) throw new Error(how);
  if (!text("title").trim()) throw ApiError.at("title", t("Give the rule a name."));
  const numbers = ["seconds", "reach", "count", "above_kmh"].filter((name) => values.has(name));
  return {
    kind,
    title: text("title"),
    classes: values.list("classes"),
    zone: text("zone") || null,
    schedule: readSchedule(values, rule?.schedule),
    ...Object.fromEntries(numbers.map((name) => [name, Number(text(name))])),
    ...(shape && { [shape.field]: points }),
    ...(kind === "speed" && { ground: readGround(values, rule?.ground) }),
    ...(kind === "blur" && { hides: all("hides") as Rule["hides"] }),
  };
}
