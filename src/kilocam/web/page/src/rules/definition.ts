// From the form of a rule to the request that stores it.
import { ActiveHours, Operations, Schedule } from "../operations";
import { ApiError } from "../api";
import { Draft } from "./useRules";
import { KINDS, Kind, Rule } from "./kinds";
import { Values, newId } from "../ui/Form";
import { cameraZone, slug } from "../format";
import { distance } from "./drawing";
import { readHours } from "../ui/HoursFields";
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

export function hoursOf(schedule?: Schedule | null): ActiveHours | undefined {
  const [first] = schedule?.hours ?? [];
  if (!first) return undefined;
  const days = first.days.map((day) => DAYS.indexOf(day));
  return { start: first.from, end: first.to.replace("24:", "00:"), days };
}

export const clockOf = (schedule?: Schedule | null): string =>
  schedule?.hours?.length ? (schedule.time_zone ?? "UTC") : cameraZone();

function readSchedule(values: Values, before?: Schedule | null): Schedule | null | undefined {
  if (!values.has("start")) return before;
  const { start, end, days } = readHours(values);
  if (!days.length) throw ApiError.at("days", t("Choose at least one day."));
  if (start === end && days.length === DAYS.length) return null;
  const times = start === end ? { from: "00:00", to: "24:00" } : { from: start, to: end };
  return { time_zone: clockOf(before), hours: [{ days: days.map((day) => DAYS[day]!), ...times }] };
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
