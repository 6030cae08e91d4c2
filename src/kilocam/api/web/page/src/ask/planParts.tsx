// The parts of a plan: how each reads as a chip, its fields, and the plan without it.
import { ComponentChildren } from "preact";
import { ApiError, iso } from "../api";
import { Choices, Field, Option, Values, cameraOptions, labelsOf } from "../ui/Form";
import { describeClock, formatPeriod, formatSeconds, fromInput, listed, midnight, shownZone, toInput } from "../format";
import { WeekFields, readRanges } from "../ui/WeekFields";
import { describeTimes, rangesOf, timesOf } from "../ui/week";
import { Plan, PlanPart } from "../operations";
import { useShared } from "../session";
import { useZoneOptions } from "../alerts/places";
import { CONDITION_PARTS } from "./conditionParts";
import { RECOGNISED_PARTS } from "./recognisedParts";
import { className } from "../ui/classes";
import { t } from "../i18n";

type NameOf = (camera: string) => string;
export type Part<P = Plan> = {
  label: string;
  /** Empty if the plan lacks the part. */
  describe: (plan: P, nameOf: NameOf, titleOf?: (zone: string, cameras?: string[]) => string) => string;
  /** Without them, the part can only be removed. */
  Fields?: (props: { plan: P }) => ComponentChildren;
  read?: (values: Values, plan: P) => Partial<P>;
  /** Without it, the part is always there. */
  remove?: (plan: P) => Partial<P>;
  appliesTo?: (plan: Plan) => boolean;
};

const MINUTE_S = 60;
const DAY_S = 86_400;

const INTENTS: Record<Plan["intent"], string> = {
  find: t("Find"),
  any: t("Yes or no"),
  count: t("How many"),
  "most at once": t("Most at once"),
  first: t("The first"),
  last: t("The last"),
  when: t("When"),
  "how long": t("How long"),
  "which camera": t("Which camera"),
  colour: t("Which colour"),
  quote: t("Spoken or written words"),
  busiest: t("Busiest or quietest"),
  compare: t("Comparison"),
  summary: t("Summary"),
  "look now": t("Look now"),
  coverage: t("Gaps in the footage"),
  cameras: t("State of the cameras"),
  alert: t("Alert"),
  event: t("One event"),
  similar: t("Similar"),
};
const CLASSES: Option[] = [
  ["person", t("People")],
  ["vehicle", t("Vehicles")],
  ["animal", t("Animals")],
  ["car", t("Cars")],
  ["truck", t("Trucks")],
  ["bicycle", t("Bicycles")],
  ["dog", t("Dogs")],
  ["cat", t("Cats")],
  ["unknown", t("Unknown things")],
  ["speech", t("Speech")],
  ["text", t("Text in the picture")],
];
const UNITS: Option[] = [
  ["hour", t("By hour")],
  ["day", t("By day")],
  ["camera", t("By camera")],
];

const withoutOptions = ({ options = [] }: Partial<Plan>, ...names: string[]) => ({
  options: options.filter((each) => !names.includes(each)),
});
const isAboutEvents = ({ intent }: Plan) => !["coverage", "cameras", "look now", "event"].includes(intent);

/** The same objects and cameras, whole days earlier. */
function withEarlierTime({ classes, cameras, from, to }: Plan): Partial<Plan> {
  const [start, end] = [from ? Date.parse(from) : midnight(Date.now()), to ? Date.parse(to) : Date.now()];
  const shift = Math.ceil((end - start) / 1000 / DAY_S) * DAY_S * 1000;
  const versus = { classes, cameras, from: iso(start - shift), to: iso(end - shift) };
  return { from: iso(start), to: iso(end), versus };
}

const INTENT: Part = {
  label: t("Kind of question"),
  describe: ({ intent, action }) => (action ? t("What is going on") : INTENTS[intent]),
  Fields: ({ plan }) => (
    <Field
      name="intent"
      label={t("Kind of question")}
      options={Object.entries(INTENTS).filter(([each]) => plan.event || plan.cited || !["event", "similar"].includes(each))}
      initial={plan.intent}
    />
  ),
  read: ({ text }, plan) => {
    const intent = text("intent") as Plan["intent"];
    if (intent === plan.intent) return {};
    const options = withoutOptions(plan, "newest", "present", "one", "fewest", "unusual", "asks_who");
    return { intent, versus: null, per: "", action: false, ...options, ...(intent === "compare" && withEarlierTime(plan)) };
  },
};

const UNIT: Part = {
  label: t("Counted"),
  describe: ({ intent, unit = "hour" }) => (intent === "busiest" ? labelsOf([unit], UNITS)[0]! : ""),
  Fields: ({ plan }) => <Field name="unit" label={t("Counted")} options={UNITS} initial={plan.unit} />,
  read: ({ text }) => ({ unit: text("unit") as Plan["unit"] }),
  appliesTo: ({ intent }) => intent === "busiest",
};

const FOR_EACH: Part = {
  label: t("Counted for each"),
  describe: ({ per }) => (per ? labelsOf([per], UNITS)[0]! : ""),
  Fields: ({ plan }) => <Field name="per" label={t("Counted")} options={UNITS} initial={plan.per || "camera"} />,
  read: ({ text }) => ({ per: text("per") as Plan["per"] }),
  remove: (plan) => ({ per: "", ...withoutOptions(plan, "fewest") }),
  appliesTo: ({ intent }) => intent === "count",
};

const OBJECTS: Part<PlanPart> = {
  label: t("Objects"),
  describe: ({ classes = [] }) => listed(classes.map((each) => CLASSES.find(([label]) => label === each)?.[1] ?? className(each, 2))),
  Fields: ({ plan }) => (
    <>
      <Choices name="classes" label={t("Objects (none chosen: all)")} options={CLASSES} initial={plan.classes} />
      <Field name="others" label={t("Other objects")} hint={t("In English, such as: {0}", "bus, suitcase")} />
    </>
  ),
  read: ({ all, list }) => ({ classes: [...all("classes"), ...list("others")] }),
  remove: () => ({ classes: [] }),
  appliesTo: isAboutEvents,
};

const WORDS: Part = {
  label: t("Words"),
  describe: ({ words = [] }) => words.join(" "),
  Fields: ({ plan }) => (
    <Field
      name="words"
      label={t("Colours and description")}
      initial={plan.words?.join(" ")}
      hint={plan.options?.includes("is_foreign") ? "" : t("In English, such as: {0}", "red, without a helmet")}
    />
  ),
  read: ({ text }, plan) => ({ words: text("words").match(/"[^"]+"|[^\s,]+/g) ?? [], ...withoutOptions(plan, "is_name") }),
  remove: (plan) => ({ words: [], ...withoutOptions(plan, "is_name", "is_foreign") }),
  appliesTo: (plan) => isAboutEvents(plan) || plan.intent === "look now",
};

const CAMERAS: Part<PlanPart> = {
  label: t("Cameras"),
  describe: ({ cameras = [] }, nameOf) => listed(cameras.map(nameOf)),
  Fields: ({ plan }) => (
    <Choices
      name="cameras"
      label={t("Cameras (none chosen: all)")}
      options={cameraOptions(useShared().cameras)}
      initial={plan.cameras}
    />
  ),
  read: ({ all }) => ({ cameras: all("cameras") }),
  remove: () => ({ cameras: [], groups: [] }),
};

const ZONES: Part = {
  label: t("Zones"),
  describe: ({ zones = [], cameras }, _, titleOf = String) =>
    zones.length ? t("Zone {0}", listed(zones.map((zone) => titleOf(zone, cameras)))) : "",
  Fields: ({ plan }) => (
    <>
      <Choices name="zones" label={t("Only in these zones")} options={useZoneOptions({ cameras: plan.cameras })} initial={plan.zones} />
      <small>{t("Zones are drawn on the page of a camera.")}</small>
    </>
  ),
  read: ({ all }) => ({ zones: all("zones") }),
  remove: () => ({ zones: [] }),
  appliesTo: isAboutEvents,
};

const SPAN: Part<PlanPart> = {
  label: t("Period"),
  describe: ({ from, to }) => (from ? formatPeriod(Date.parse(from), to ? Date.parse(to) : Date.now()) : ""),
  Fields: ({ plan: { from, to } }) => (
    <>
      <Field
        name="from"
        label={t("From")}
        type="datetime-local"
        step={1}
        initial={toInput(from ? Date.parse(from) : midnight(Date.now()))}
        hint={describeClock()}
        required
      />
      <Field
        name="to"
        label={t("Until")}
        type="datetime-local"
        step={1}
        initial={to ? toInput(Date.parse(to)) : ""}
        hint={t("Empty: until now")}
      />
    </>
  ),
  read: ({ text }, plan) => {
    const moment = (name: "from" | "to") =>
      text(name) ? iso(fromInput(text(name), Date.parse(plan[name] ?? "") || Date.now())) : null;
    const [from, to] = [moment("from")!, moment("to")];
    if (to && to <= from) throw ApiError.at("to", t("Choose an end after the start."));
    return { from, to };
  },
  remove: () => ({ from: null, to: null }),
};

const PERIOD: Part = {
  ...SPAN,
  describe: (plan, nameOf) => (plan.options?.includes("now") ? t("Right now") : SPAN.describe(plan, nameOf)),
  read: (values, plan) => ({ ...SPAN.read!(values, plan), ...withoutOptions(plan, "now", "away") }),
  remove: (plan) => ({ ...SPAN.remove!(plan), ...withoutOptions(plan, "now", "away") }),
  appliesTo: ({ intent }) => !["alert", "look now", "event"].includes(intent),
};

const HOURS: Part = {
  label: t("Times of day"),
  describe: describeTimes,
  Fields: ({ plan }) => <WeekFields initial={rangesOf(plan)} zone={shownZone()} hasSun />,
  read: (values, plan) => {
    const times = timesOf(readRanges(values), plan.schedule?.location);
    return describeTimes(times) ? times : { hours: null, schedule: null };
  },
  remove: () => ({ hours: null, schedule: null }),
  appliesTo: isAboutEvents,
};

const DURATION: Part = {
  label: t("Duration"),
  describe: ({ min_seconds: seconds }) => (seconds ? t("at least {0}", formatSeconds(seconds)) : ""),
  Fields: ({ plan }) => (
    <Field
      name="min_seconds"
      label={t("Shortest stay in seconds")}
      type="number"
      min={0}
      max={DAY_S}
      initial={String(plan.min_seconds || MINUTE_S)}
    />
  ),
  read: ({ text }) => ({ min_seconds: Number(text("min_seconds")) }),
  remove: () => ({ min_seconds: 0 }),
  appliesTo: isAboutEvents,
};

const PLATES: Part = {
  label: t("Plates"),
  describe: ({ plates = "" }) => plates,
  Fields: ({ plan }) => <Field name="plates" label={t("Plates")} initial={plan.plates} />,
  read: ({ text }) => ({ plates: text("plates").trim() }),
  remove: () => ({ plates: "" }),
  appliesTo: ({ plates }) => !!plates,
};

const EVENT: Part = {
  label: t("One event"),
  describe: ({ event, route, intent }) => {
    if (!event) return "";
    if (!route || !["first", "last"].includes(intent)) return t("The chosen event");
    return route === "before" ? t("Before the chosen event") : t("After the chosen event");
  },
  remove: ({ intent }) => ({ event: null, intent: ["event", "similar"].includes(intent) ? "find" : intent }),
};

const option = (name: NonNullable<Plan["options"]>[number], label: string, fits = (_: Plan) => true): Part => ({
  label,
  describe: (plan) => (plan.options?.includes(name) && fits(plan) ? label : ""),
  remove: (plan) => withoutOptions(plan, name),
});

/** A part of the other side of a comparison. It is a chip only where the sides differ. */
function otherSide({ label, describe, Fields, read }: Part<PlanPart>): Part {
  const SideFields = Fields!;
  return {
    label: t("{0} to compare with", label),
    describe: (plan, nameOf) => {
      const other = describe(plan.versus ?? plan, nameOf);
      return other === describe(plan, nameOf) ? "" : t("compared with {0}", other || t("all"));
    },
    Fields: ({ plan }) => <SideFields plan={plan.versus!} />,
    read: (values, { versus }) => ({ versus: { ...versus, ...read!(values, versus!) } }),
    appliesTo: ({ versus }) => !!versus,
  };
}

export const PARTS: Part[] = [
  ...[INTENT, UNIT, FOR_EACH, EVENT, OBJECTS, ...RECOGNISED_PARTS, WORDS, PLATES, CAMERAS, ZONES, PERIOD, HOURS, DURATION],
  ...CONDITION_PARTS,
  option("fewest", t("The fewest"), ({ per }) => !per),
  option("fewest", t("Only those without any"), ({ per }) => !!per),
  option("newest", t("Only the newest")),
  option("unusual", t("Only the unusual")),
  ...[OBJECTS, CAMERAS, SPAN].map(otherSide),
];

/** What both sides of a comparison share changes on both. */
export function changePlan(plan: Plan, change: Partial<Plan>): Plan {
  const changed = { ...plan, ...change };
  const { versus } = plan;
  if (!versus || "versus" in change) return changed;
  const shared = ([["classes"], ["cameras"], ["from", "to"]] as const)
    .filter((fields) => fields.every((field) => String(plan[field] ?? "") === String(versus[field] ?? "")))
    .flat();
  return { ...changed, versus: { ...versus, ...Object.fromEntries(shared.map((field) => [field, changed[field]])) } };
}
