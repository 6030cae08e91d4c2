// The parts of an alert's condition: the fields of each, and its words in the alert's sentence.
// A new field of the server's `Condition` needs one entry in PARTS.
import { FunctionComponent } from "preact";
import * as fields from "./partFields";
import { COLOURS } from "../events/EventCard";
import { Choices, Field, Option, labelsOf } from "../ui/Form";
import { Draft, FieldsProps, nameClass, problemsOf } from "./partFields";
import { DrawnRule, useDrawnRules } from "./places";
import { FACES, PARCEL_STATES, soundName } from "../events/recognised";
import { NameFields, SoundFields, StateFields } from "./recognisedFields";
import { titleOf } from "../health/problemText";
import { cameraZone, formatSeconds, formatTimeOfDay, listed, zoneLabel } from "../format";
import { ClassFamily, classFamily } from "../ui/classes";
import { describeTimes } from "../ui/week";
import { titleZone, useZoneTitle } from "../rules/useZoneTitle";
import { useCameraName } from "../session";
import { t } from "../i18n";

/** What an alert waits for. The API stores `absence` as the trigger `event`. */
export type Trigger = NonNullable<Draft["trigger"]> | "absence";
export const triggerOf = ({ trigger = "event", absence }: Draft): Trigger => (absence ? "absence" : trigger);

type Names = { camera: (id: string) => string; zone: (name: string, cameras: string[]) => string; drawn: DrawnRule[] };
export type Part = {
  /** The fields of the API that it edits. */
  names: (keyof Draft)[];
  /** Its name in "Add a condition". Without one, the form always shows it. */
  label?: string;
  /** Default: something is seen, or nothing is. */
  triggers?: Trigger[];
  /** What it sets when it is added. */
  start?: (alert: Draft) => Draft;
  /** Default: one of its fields has a value. */
  isSet?: (alert: Draft) => boolean;
  /** It says what the alert is about, in place of objects. Beside it, the form offers only these fields. */
  allows?: (keyof Draft)[];
  Fields: FunctionComponent<FieldsProps>;
  /** The sentence so far, with this part. A part with a label is asked only if it is set. */
  say: (sentence: string, alert: Draft, names: Names) => string;
};

const ALL: Trigger[] = ["event", "absence", "search", "health"];
const nameClasses = (labels: string[] = []) => listed(labels.map(nameClass));
const quoted = (texts: string[] = []) => listed(texts.map((text) => t("“{0}”", text)));
/** Plates belong to vehicles, and phrases to no object. */
const keepClasses = (family: ClassFamily) => ({ classes = [] }: Draft) => ({
  classes: classes.filter((each) => classFamily(each) === family),
});

type Plain = Pick<Part, "names" | "label" | "Fields">;
type Input = Omit<Parameters<typeof Field>[0], "name" | "label"> & { read?: (text: string) => unknown };

/** A part that is one line of text, a number, or with `type: "lines"` a list. */
const input = (name: keyof Draft, label: string, { read = (text) => text.trim(), ...more }: Input = {}): Plain => ({
  names: [name],
  label,
  Fields: ({ alert, change }) => (
    <Field
      {...{ name, label, ...more }}
      initial={[alert[name] || []].flat().join("\n")}
      onValue={(text) => change({ [name]: read(text) })}
    />
  ),
});
const lines = (text: string) => text.split("\n").map((line) => line.trim()).filter(Boolean);

const choices = (name: "colours" | "faces" | "states", label: string, options: Option[]): Plain => ({
  names: [name],
  label,
  Fields: ({ alert, change }) => (
    <Choices {...{ name, label, options }} initial={alert[name]} onValue={(chosen) => change({ [name]: chosen })} />
  ),
});

const classes = (name: "excluded_classes" | "with_classes", label: string): Plain => ({
  names: [name],
  label,
  Fields: (given) => <fields.ClassFields {...{ ...given, name, label }} />,
});

function sayRules(sentence: string, { rules = [], direction }: Draft, { drawn }: Names): string {
  if (!rules.length) return sentence;
  const titles = quoted(rules.map((name) => titleZone(drawn, name)));
  if (direction === "left_to_right") return t("{0} crossing {1} inwards", sentence, titles);
  if (direction === "right_to_left") return t("{0} crossing {1} outwards", sentence, titles);
  const areLines = rules.every((name) => drawn.some((each) => each.name === name && each.kind === "line"));
  return areLines ? t("{0} crossing {1}", sentence, titles) : t("{0} setting off the rule {1}", sentence, titles);
}

const isForParcels = ({ state_box, states = [], classes = [] }: Draft): boolean =>
  !state_box && !classes.includes("state") && !!states.length && states.every((each) => new Map(PARCEL_STATES).has(each));
const isForStates = (alert: Draft): boolean =>
  !!(alert.state_box || alert.states?.length || alert.classes?.join() === "state") && !isForParcels(alert);

/** The first class that an alert names or implies. */
export function classOf(alert: Draft): string | undefined {
  if (alert.sounds?.length) return "sound";
  if (isForStates(alert) || isForParcels(alert)) return isForParcels(alert) ? "package" : "state";
  return alert.classes?.[0] ?? (alert.faces?.length || alert.names?.length ? "person" : undefined);
}

function sayState(_: string, { state_box, states = [], min_seconds, absence }: Draft): string {
  const [box, wanted] = [state_box ? quoted([state_box]) : t("Any box"), states.join(" / ")];
  if (!wanted) return min_seconds ? t("{0} keeps its state", box) : t("{0} changes its state", box);
  return min_seconds || absence ? t("{0} is {1}", box, wanted) : t("{0} changes to {1}", box, wanted);
}

const only = (label: string): Draft => ({ classes: [label], any_event: false });
const PLACE_AND_TIME: (keyof Draft)[] = ["cameras", "with_classes", "absence", "hours"];
const RECOGNISED: Part[] = [
  {
    names: ["sounds"],
    label: t("Sounds"),
    start: () => only("sound"),
    allows: [...PLACE_AND_TIME, "min_seconds"],
    Fields: SoundFields,
    say: (_, { sounds = [] }) => sounds.map(soundName).join(" / "),
  },
  {
    names: ["state_box", "states", "min_seconds"],
    label: t("State, such as an open gate"),
    start: () => only("state"),
    isSet: isForStates,
    allows: PLACE_AND_TIME,
    Fields: StateFields,
    say: sayState,
  },
  {
    ...choices("states", t("Parcels"), PARCEL_STATES),
    start: () => ({ ...only("package"), states: ["delivered"] }),
    isSet: isForParcels,
    allows: [...PLACE_AND_TIME, "zones"],
    say: (_, { states = [] }) => labelsOf(states, PARCEL_STATES).join(" / "),
  },
  {
    ...choices("faces", t("Strangers and known people"), FACES),
    start: () => ({ ...only("person"), faces: ["stranger"] }),
    allows: [...PLACE_AND_TIME, "zones", "rules", "colours", "min_count", "description", "min_seconds"],
    say: (_, { faces = [] }) => labelsOf(faces, FACES).join(" / "),
  },
  {
    names: ["names"],
    label: t("Names"),
    start: () => ({ classes: ["person", "vehicle"], any_event: false }),
    allows: [...PLACE_AND_TIME, "classes", "zones", "rules", "min_seconds"],
    Fields: NameFields,
    say: (_, { names = [], classes = [] }) => names.join(" / ") + (classes.length === 1 ? ` (${nameClasses(classes)})` : ""),
  },
];

/** In the order of the sentence. */
export const PARTS: Part[] = [
  {
    names: ["classes", "any_event"],
    Fields: fields.ObjectFields,
    say: (_, { classes, any_event, important, words, phrases }) =>
      nameClasses(classes) || (any_event || important || words?.length || phrases?.length ? t("Any event") : t("Any object")),
  },
  ...RECOGNISED,
  {
    names: ["search"],
    triggers: ["search"],
    Fields: fields.SearchFields,
    say: (_, { search }) => t("Matches of “{0}”", search),
  },
  {
    names: ["problems", "faults", "classes"],
    triggers: ["health"],
    Fields: fields.ProblemFields,
    say: (_, alert) => listed(problemsOf(alert).map(titleOf)) || t("Any problem"),
  },
  {
    ...classes("excluded_classes", t("Except these objects")),
    say: (sentence, { excluded_classes }) => t("{0} except {1}", sentence, nameClasses(excluded_classes)),
  },
  {
    ...choices("colours", t("Colours"), Object.entries(COLOURS)),
    say: (sentence, { colours = [] }) => t("{0} in {1}", sentence, labelsOf(colours, Object.entries(COLOURS)).join(" / ")),
  },
  {
    ...input("min_count", t("Least number at once"), { type: "number", min: 0, read: Number }),
    start: () => ({ min_count: 2 }),
    say: (sentence, { min_count }) => t("{0} (at least {1} at once)", sentence, min_count),
  },
  {
    ...classes("with_classes", t("Together with")),
    say: (sentence, { with_classes }) => t("{0} together with {1}", sentence, nameClasses(with_classes)),
  },
  {
    names: ["plates", "plate_lists"],
    label: t("Lists of plates"),
    start: (alert) => ({ plates: "unlisted", ...keepClasses("vehicle")(alert) }),
    Fields: fields.PlateListFields,
    say: (sentence, { plates }) =>
      plates === "listed" ? t("{0} with a plate on the list", sentence) : t("{0} with a plate that is not on the list", sentence),
  },
  {
    ...input("plate", t("Number plate"), { hint: t("Write * for any plate that is read.") }),
    start: keepClasses("vehicle"),
    say: (sentence, { plate }) => (plate === "*" ? t("{0} with any plate", sentence) : t("{0} with the plate {1}", sentence, plate)),
  },
  {
    ...input("words", t("Words"), { type: "lines", read: lines, hint: t("Spoken, written or in a description. One in each line.") }),
    start: keepClasses("other"),
    say: (sentence, { words }) => t("{0} with the words {1}", sentence, quoted(words)),
  },
  {
    ...input("phrases", t("Exact phrases"), { type: "lines", read: lines, hint: t("Spoken or written. One in each line.") }),
    start: keepClasses("other"),
    say: (sentence, { phrases }) => t("{0} with the phrase {1}", sentence, quoted(phrases)),
  },
  {
    ...input("description", t("What the picture shows"), {
      hint: t("A vision model checks it. In English, such as: {0}", "a worker without a helmet"),
    }),
    say: (sentence, { description }) => t("{0} whose picture shows “{1}”", sentence, description),
  },
  {
    names: ["cameras", "groups"],
    triggers: ALL,
    Fields: fields.CameraFields,
    say: (sentence, { trigger, cameras = [], groups = [] }, { camera }) => {
      const places = [...cameras.map(camera), ...groups.map((name) => t("Group {0}", name))];
      if (places.length) return t("{0} at {1}", sentence, listed(places));
      return trigger === "health" ? sentence : t("{0} at any camera", sentence);
    },
  },
  {
    names: ["zones"],
    triggers: ["event", "absence", "search"],
    Fields: fields.ZoneFields,
    say: (sentence, { zones = [], cameras = [], groups = [] }, { zone }) =>
      zones.length
        ? t("{0} in the zone {1}", sentence, listed(zones.map((name) => zone(name, groups.length ? [] : cameras))))
        : sentence,
  },
  { names: ["rules", "direction"], Fields: fields.DrawnRuleFields, say: sayRules },
  {
    ...input("min_seconds", t("Shortest stay in seconds"), { type: "number", min: 0, read: Number }),
    start: () => ({ min_seconds: 60 }),
    say: (sentence, { min_seconds = 0 }) => t("{0} for at least {1}", sentence, formatSeconds(min_seconds)),
  },
  {
    names: ["important"],
    label: t("Only important things"),
    triggers: ["event"],
    start: () => ({ important: true }),
    Fields: () => <p class="dim">{t("Such as a person at night, a stranger, a long stay at a door or a car, or breaking glass.")}</p>,
    say: (sentence) => t("{0}, only if important", sentence),
  },
  {
    names: ["absence"],
    triggers: ["absence"],
    Fields: fields.AbsenceFields,
    say: (sentence, { absence }) =>
      absence!.by
        ? t("Not seen from {1} to {2}: {0}", sentence, formatTimeOfDay(absence!.since ?? "00:00"), formatTimeOfDay(absence!.by))
        : t("Not seen for {1}: {0}", sentence, formatSeconds(absence!.for_s ?? 0)),
  },
  {
    names: ["hours", "schedule", "timezone"],
    label: t("Times of day"),
    triggers: ALL,
    isSet: (alert) => !!describeTimes(alert),
    Fields: fields.TimeFields,
    say: (sentence, alert) => `${sentence}, ${describeTimes(alert)} (${zoneLabel(alert.timezone || cameraZone())})`,
  },
];

export const MODES: Option[] = [
  ["home", t("Home")],
  ["away", t("Away")],
];

export const isSet = (part: Part, alert: Draft): boolean =>
  part.isSet?.(alert) ?? part.names.some((name) => [alert[name]].flat().some(Boolean));

export const partsFor = (trigger: Trigger): Part[] =>
  PARTS.filter(({ triggers = ["event", "absence"] }) => triggers.includes(trigger));

/** Those of some parts that can stand beside a `subject`. What has a value stays, so that it can be removed. */
export function partsBeside(subject: Part | undefined, parts: Part[], alert: Draft): Part[] {
  if (!subject) return parts;
  const edited = ["classes", ...subject.names];
  const fits = (part: Part, [name] = part.names) => subject.allows!.includes(name!) || (!edited.includes(name!) && isSet(part, alert));
  return parts.filter((part) => part === subject || fits(part));
}

/** The alert without the fields of some parts; the server gives them their defaults. */
export function without(alert: Draft, parts: Part[]): Draft {
  const names: string[] = parts.flatMap((part) => part.names);
  return Object.fromEntries(Object.entries(alert).filter(([name]) => !names.includes(name)));
}

/** `People at Front door in the zone Porch, 20:00 to 08:00 (Berlin time).` */
export function useSentence(alert: Draft): string {
  const names = { camera: useCameraName(), zone: useZoneTitle(), drawn: useDrawnRules(alert, !!alert.rules?.length) };
  const sentence = partsFor(triggerOf(alert))
    .filter((part) => !part.label || isSet(part, alert))
    .reduce((sentence, part) => part.say(sentence, alert, names), "");
  const { mode = "always" } = alert;
  return `${mode === "always" ? sentence : t("{0}, in the mode {1}", sentence, labelsOf([mode], MODES)[0])}.`;
}
