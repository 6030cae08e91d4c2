// The chips for the conditions that questions share with alerts, and for one thing after another.
import { ApiError } from "../api";
import { Choices, Field, Option, cameraOptions } from "../ui/Form";
import { COLOURS } from "../events/EventCard";
import { Condition, Plan } from "../operations";
import type { Part } from "./planParts";
import { className } from "../ui/classes";
import { formatSeconds, formatTimeOfDay, listed } from "../format";
import { optionsOf, useDrawnRules, useWatched } from "../alerts/places";
import { useShared } from "../session";
import { t } from "../i18n";

const MINUTE_S = 60;
const DAY_MINUTES = 1440;
const OBJECTS = ["person", "vehicle", "animal", "car", "truck", "bicycle", "dog", "cat", "bag"];
const DIRECTIONS: Option[] = [
  ["", t("In and out")],
  ["left_to_right", t("Only in")],
  ["right_to_left", t("Only out")],
];
const ORDERS: Option[] = [
  ["after", t("After the other event")],
  ["before", t("Before the other event")],
];

const nameClasses = (labels: string[] = []) => listed(labels.map((each) => className(each, 2)));
const classOptions = (chosen: string[] = []) =>
  [...new Set([...OBJECTS, ...chosen])].map((each): Option => [each, className(each, 2)]);
const withFurther = ({ further }: Plan, change: Condition) => ({ further: { ...further, ...change } });
const appliesTo = ({ intent, event }: Plan) => !event && !["coverage", "cameras", "look now"].includes(intent);

const classes = (name: "excluded_classes" | "with_classes", label: string, say: (names: string) => string): Part => ({
  label,
  describe: ({ further }) => (further?.[name]?.length ? say(nameClasses(further[name])) : ""),
  Fields: ({ plan: { further } }) => (
    <Choices {...{ name, label }} options={classOptions(further?.[name])} initial={further?.[name]} />
  ),
  read: ({ all }, plan) => withFurther(plan, { [name]: all(name) }),
  remove: (plan) => withFurther(plan, { [name]: [] }),
  appliesTo,
});

const AT_ONCE: Part = {
  label: t("Least number at once"),
  describe: ({ further }) => (further?.min_count ? t("at least {0} at once", further.min_count) : ""),
  Fields: ({ plan }) => (
    <Field name="count" label={AT_ONCE.label} type="number" min={2} max={100} initial={String(plan.further?.min_count || 2)} />
  ),
  read: ({ text }, plan) => withFurther(plan, { min_count: Number(text("count")) }),
  remove: (plan) => withFurther(plan, { min_count: 0 }),
  appliesTo,
};

const RULES: Part = {
  label: t("Line or rule"),
  describe: ({ further, cameras }, _, titleOf = String) => {
    const titles = listed((further?.rules ?? []).map((name) => t("“{0}”", titleOf(name, cameras))));
    if (!titles || !further?.direction) return titles;
    return further.direction === "left_to_right" ? t("in through {0}", titles) : t("out through {0}", titles);
  },
  Fields: ({ plan: { cameras, further } }) => {
    const drawn = useDrawnRules({ cameras }).filter(({ kind }) => kind !== "zone");
    return (
      <>
        <Choices name="rules" label={RULES.label} options={optionsOf(drawn, useWatched({ cameras }))} initial={further?.rules} />
        <small>{t("Lines are drawn on the page of a camera.")}</small>
        <Field name="direction" label={t("Direction")} options={DIRECTIONS} initial={further?.direction} />
      </>
    );
  },
  read: ({ all, text }, plan) => {
    const rules = all("rules");
    return withFurther(plan, { rules, direction: rules.length ? (text("direction") as Condition["direction"]) : "" });
  },
  remove: (plan) => withFurther(plan, { rules: [], direction: "" }),
  appliesTo,
};

const Minutes = ({ label, seconds, days = 1 }: { label: string; seconds: number; days?: number }) => (
  <Field
    name="minutes"
    label={label}
    type="number"
    min={1}
    max={days * DAY_MINUTES}
    initial={String(Math.ceil(seconds / MINUTE_S))}
    required
  />
);

const ABSENCE: Part = {
  label: t("Absence"),
  describe: ({ further }) => {
    const { by, since = "00:00", for_s: seconds } = further?.absence ?? {};
    return by ? t("not seen from {0} to {1}", formatTimeOfDay(since), formatTimeOfDay(by)) : seconds ? t("not seen for {0}", formatSeconds(seconds)) : "";
  },
  Fields: ({ plan }) => {
    const { by, since = "00:00", for_s: seconds } = plan.further?.absence ?? {};
    if (!by) return <Minutes label={t("Shortest absence in minutes")} seconds={seconds ?? 20 * MINUTE_S} days={7} />;
    return (
      <>
        <Field name="since" label={t("From")} type="time" initial={since} required />
        <Field name="by" label={t("Until")} type="time" initial={by} required />
      </>
    );
  },
  read: ({ text }, plan) =>
    withFurther(plan, {
      absence: plan.further?.absence?.by ? { since: text("since"), by: text("by") } : { for_s: Number(text("minutes")) * MINUTE_S },
    }),
  remove: (plan) => withFurther(plan, { absence: null }),
  appliesTo: (plan) => appliesTo(plan) && ["any", "count", "find", "first", "last", "when", "how long"].includes(plan.intent),
};

const RELATED_WITHIN_S = 600;

const RELATED: Part = {
  label: t("After or before another event"),
  describe: ({ related }, nameOf, titleOf = String) => {
    if (!related) return "";
    const { order, within_s: seconds = RELATED_WITHIN_S, classes, colours = [], cameras = [], zones = [] } = related;
    const places = [...cameras.map(nameOf), ...zones.map((zone) => titleOf(zone, cameras))];
    const other = [nameClasses(classes), ...colours.map((each) => COLOURS[each]), listed(places)].filter(Boolean).join(" · ");
    const length = formatSeconds(seconds);
    return order === "after" ? t("up to {0} after: {1}", length, other) : t("up to {0} before: {1}", length, other);
  },
  Fields: ({ plan: { related } }) => (
    <>
      <Field name="order" label={t("When")} options={ORDERS} initial={related?.order} />
      <Minutes label={t("Longest time between them in minutes")} seconds={related?.within_s ?? RELATED_WITHIN_S} />
      <Choices name="classes" label={t("The other event")} options={classOptions(related?.classes)} initial={related?.classes} />
      <Choices
        name="cameras"
        label={t("Cameras (none chosen: all)")}
        options={cameraOptions(useShared().cameras)}
        initial={related?.cameras}
      />
    </>
  ),
  read: ({ all, text }, { related }) => {
    if (!all("classes").length) throw ApiError.at("classes", t("Choose at least one object."));
    const [order, within_s] = [text("order") as "after" | "before", Number(text("minutes")) * MINUTE_S];
    return { related: { ...related, order, within_s, classes: all("classes"), cameras: all("cameras") } };
  },
  remove: () => ({ related: null }),
  appliesTo: (plan) => appliesTo(plan) && plan.intent !== "alert",
};

export const CONDITION_PARTS: Part[] = [
  classes("excluded_classes", t("Except these objects"), (names) => t("except: {0}", names)),
  AT_ONCE,
  classes("with_classes", t("Together with"), (names) => t("together with: {0}", names)),
  ...[RULES, ABSENCE, RELATED],
];
