// The fields of those parts of a condition that need more than one plain field.
import { useState } from "preact/hooks";
import { api } from "../api";
import { Check, Choices, Field, Option, cameraOptions, plain } from "../ui/Form";
import { Condition, NotificationRuleOut } from "../operations";
import { WeekFields } from "../ui/WeekFields";
import { followsSun, rangesOf, timesOf } from "../ui/week";
import { PROBLEM_KINDS, titleOf } from "../health/problemText";
import { cameraZone, describeClock, zoneLabel } from "../format";
import { className } from "../ui/classes";
import { groupsOf, isOperator, useShared } from "../session";
import { optionsOf, useDrawnRules, useWatched, useZoneOptions } from "./places";
import { useExternalClasses } from "../events/useExternalClasses";
import { useLoad } from "../ui/useLoad";
import { t } from "../i18n";

/** An alert as far as it is known: its condition, and what the API stores beside it. */
export type Draft = Condition & Partial<NotificationRuleOut>;
export type FieldsProps = { alert: Draft; change: (fields: Draft) => void };

const USUAL_CLASSES = ["person", "vehicle", "animal", "unknown"];
const FURTHER_CLASSES = "car truck bus motorcycle bicycle dog cat bird bag speech text sound doorbell package".split(" ");
const ALARMS: Record<string, string> = {
  motion: t("The camera’s motion alarm"),
  line: t("The camera’s line alarm"),
  input: t("The camera’s alarm input"),
};
export const nameClass = (label: string): string => ALARMS[label] ?? className(label, 2);

const DIRECTIONS: Option[] = [
  ["", t("Both directions")],
  ["left_to_right", t("In")],
  ["right_to_left", t("Out")],
];
const PLATES: Option[] = [
  ["unlisted", t("A plate that is not on the list")],
  ["listed", t("A plate on the list")],
];
export const DEADLINE = { since: "00:00", by: "09:00" };
const SILENCE = { for_s: 3600 };

type ClassProps = FieldsProps & { name: "classes" | "excluded_classes" | "with_classes"; label: string };

export function ClassFields({ alert, change, name, label }: ClassProps) {
  const [initial] = useState(alert[name] ?? []);
  const [showsAll, setShowsAll] = useState(name === "excluded_classes");
  const usual = useExternalClasses(USUAL_CLASSES);
  const classes = new Set([...usual, ...initial, ...(showsAll ? [...FURTHER_CLASSES, ...Object.keys(ALARMS)] : [])]);
  const options = [...classes].map((each): Option => [each, nameClass(each)]);
  return (
    <div>
      <Choices {...{ name, label, options, initial }} onValue={(chosen) => change({ [name]: chosen })} />
      <button type="button" class="more-choices" aria-expanded={showsAll} onClick={() => setShowsAll(!showsAll)}>
        {showsAll ? t("Fewer objects") : t("More objects")}
      </button>
    </div>
  );
}

export const ObjectFields = ({ alert, change }: FieldsProps) => (
  <>
    <ClassFields
      name="classes"
      label={t("Objects (none chosen: all recognised ones)")}
      alert={alert}
      change={(chosen) => change({ ...chosen, any_event: false })}
    />
    {(alert.any_event || !(alert.classes?.length || alert.rules?.length)) && (
      <Check
        name="any_event"
        label={t("Also speech, signs, sounds and signals")}
        initial={alert.any_event}
        onValue={(any_event) => change({ any_event })}
      />
    )}
  </>
);

/** The kinds of problems that the API's older `faults` stand for. */
const FAULTS = {
  offline: ["offline", "machine_away"],
  disk: ["not_stored", "short_of_space"],
  no_analysis: ["not_analysed"],
};

export const problemsOf = ({ problems = [], faults = [], classes = [] }: Draft): string[] => [
  ...new Set([...problems, ...faults.flatMap((each) => FAULTS[each]), ...classes]),
];

export const ProblemFields = ({ alert, change }: FieldsProps) => (
  <Choices
    name="problems"
    label={t("Problems (none chosen: all)")}
    options={PROBLEM_KINDS.map((kind) => [kind, titleOf(kind)])}
    initial={problemsOf(alert)}
    onValue={(problems) => change({ problems, faults: [], classes: [] })}
  />
);

export function CameraFields({ alert, change }: FieldsProps) {
  const { cameras } = useShared();
  return (
    <>
      <Choices
        name="cameras"
        label={t("Cameras (none chosen: all)")}
        options={cameraOptions(cameras)}
        initial={alert.cameras}
        onValue={(cameras) => change({ cameras })}
      />
      <Choices
        name="groups"
        label={t("Groups")}
        options={plain(groupsOf(cameras))}
        initial={alert.groups}
        onValue={(groups) => change({ groups })}
      />
    </>
  );
}

export const ZoneFields = ({ alert, change }: FieldsProps) => (
  <Choices
    name="zones"
    label={t("Only in these zones")}
    options={useZoneOptions(alert)}
    initial={alert.zones}
    onValue={(zones) => change({ zones })}
  />
);

export function DrawnRuleFields({ alert, change }: FieldsProps) {
  const { rules = [], direction } = alert;
  const drawn = useDrawnRules(alert).filter(({ kind, name }) => kind !== "zone" || rules.includes(name));
  const hasLine = (names: string[]) => drawn.some(({ kind, name }) => kind === "line" && names.includes(name));
  return (
    <>
      <Choices
        name="rules"
        label={t("Only at these lines and rules")}
        options={optionsOf(drawn, useWatched(alert))}
        initial={rules}
        onValue={(rules) => change({ rules, direction: hasLine(rules) ? direction : "" })}
      />
      {(direction || hasLine(rules)) && (
        <Field
          name="direction"
          label={t("Direction")}
          options={DIRECTIONS}
          initial={direction}
          hint={t("The line’s arrow shows the way in.")}
          onValue={(direction) => change({ direction } as Draft)}
        />
      )}
    </>
  );
}

export function PlateListFields({ alert, change }: FieldsProps) {
  const { session } = useShared();
  const lists = useLoad(async () => (isOperator(session) ? (await api("list_plate_lists", {})).items : []));
  return (
    <>
      <Field
        name="plates"
        label={t("Plates")}
        options={PLATES}
        initial={alert.plates}
        hint={t("A plate that differs in one character counts as on the list.")}
        onValue={(plates) => change({ plates } as Draft)}
      />
      <Choices
        name="plate_lists"
        label={t("Lists (none chosen: all)")}
        options={(lists.data ?? []).map(({ id, name }) => [id, name])}
        initial={alert.plate_lists}
        onValue={(plate_lists) => change({ plate_lists })}
      />
    </>
  );
}

/** A condition can have a clock of its own. The form keeps it, or goes back to that of the cameras. */
export function TimeFields({ alert, change }: FieldsProps) {
  const [own] = useState(alert.timezone);
  const [ranges, location, zone] = [rangesOf(alert), alert.schedule?.location, alert.timezone || cameraZone()];
  // What is no pair of numbers goes to the server as such, which refuses it at this field.
  const locate = (text: string, [latitude = NaN, longitude = NaN, more] = text.split(/[\s,;]+/).filter(Boolean).map(Number)) =>
    change(timesOf(ranges, text.trim() ? { latitude: more === undefined ? latitude : NaN, longitude } : null));
  return (
    <div class="form">
      <WeekFields initial={ranges} zone={zone} hasSun onValue={(next) => change(timesOf(next, location))} />
      {ranges.some(followsSun) && (
        <Field
          name="schedule"
          label={t("Latitude and longitude")}
          placeholder="48.14, 11.58"
          hint={t("For the sun. Without them, the city of the time zone counts: {0}.", zone)}
          initial={location ? `${location.latitude}, ${location.longitude}` : ""}
          onValue={locate}
        />
      )}
      {own && (
        <Field
          name="timezone"
          label={t("Time zone")}
          options={[[own, zoneLabel(own)], ["", t("That of the cameras")]]}
          onValue={(timezone) => change({ timezone })}
        />
      )}
    </div>
  );
}

export function AbsenceFields({ alert: { absence, timezone }, change }: FieldsProps) {
  const [isSilence, setSilence] = useState(!!absence?.for_s);
  const clock = (name: "since" | "by", label: string) => (
    <Field
      {...{ key: name, name, label }}
      type="time"
      initial={absence?.[name] || DEADLINE[name]}
      hint={describeClock(timezone || cameraZone())}
      onValue={(time) => change({ absence: { ...absence, [name]: time } })}
      required
    />
  );
  return (
    <>
      <Field
        name="absence"
        label={t("Nothing is seen")}
        options={[["by", t("By a time of day")], ["for_s", t("For a while")]]}
        initial={isSilence ? "for_s" : "by"}
        hint={t("If a camera could not see, the message says that instead.")}
        onValue={(kind) => {
          setSilence(kind === "for_s");
          change({ absence: kind === "for_s" ? SILENCE : DEADLINE });
        }}
      />
      <div class="field-row">
        {isSilence ? (
          <Field
            name="for_s"
            label={t("Minutes")}
            type="number"
            min={1}
            step="any"
            initial={String((absence?.for_s ?? 0) / 60)}
            onValue={(minutes) => change({ absence: { for_s: Math.round(Number(minutes) * 60) } })}
            required
          />
        ) : (
          [clock("since", t("Watch from")), clock("by", t("Expected by"))]
        )}
      </div>
    </>
  );
}

export function SearchFields({ alert, change }: FieldsProps) {
  const names = useLoad(() => api("list_searches", {})).data?.items.map(({ name }) => name) ?? [];
  return (
    <Field
      name="search"
      label={t("Saved search")}
      options={plain([...new Set([alert.search ?? "", ...names])])}
      onValue={(search) => change({ search })}
    />
  );
}
