// The chips for a sound, a state, a parcel, a face and a name. A plan has one of them as its subject.
import { useState } from "preact/hooks";
import { ApiError, api } from "../api";
import { Choices, Field, Option, labelsOf, plain } from "../ui/Form";
import { Condition, Plan } from "../operations";
import { FACES, PARCEL_STATES, soundName, soundOptions } from "../events/recognised";
import type { Part } from "./planParts";
import { listed } from "../format";
import { useLoad } from "../ui/useLoad";
import { t } from "../i18n";

const NONE: Condition = { sounds: [], state_box: "", states: [], faces: [], names: [] };
const MEANINGS: Option[] = [
  ["", t("It has the state")],
  ["changes", t("It changes to the state")],
];

const appliesTo = ({ intent, event }: Plan) => !event && !["coverage", "cameras"].includes(intent);
const remove = ({ further }: Plan) => ({ further: { ...further, ...NONE }, changes: false });
const useChoices = () => useLoad(() => api("list_condition_choices", {})).data;

/** The new subject replaces the old one, with its words. */
const withSubject = ({ further }: Plan, subject: Condition): Partial<Plan> => ({
  further: { ...further, ...NONE, ...subject },
  classes: subject.faces || subject.names ? ["person"] : [],
  words: [],
  plates: "",
});

function choice(name: "sounds" | "states" | "faces" | "names", label: string, useOptions: () => Option[], say: (chosen: string[]) => string[]): Part {
  const chosen = ({ further }: Plan) => (further?.state_box ? [] : (further?.[name] ?? []));
  return {
    label,
    describe: (plan) => listed(say(chosen(plan))),
    Fields: ({ plan }) => <Choices {...{ name, label }} options={useOptions()} initial={chosen(plan)} />,
    read: ({ all }, plan) => (all(name).length ? withSubject(plan, { [name]: all(name) }) : remove(plan)),
    remove,
    appliesTo,
  };
}

function BoxFields({ plan: { further, changes } }: { plan: Plan }) {
  const { data } = useLoad(() => api("list_state_boxes", {}));
  const [picked, pick] = useState(further?.state_box);
  const box = data?.items.find(({ name }) => name === picked) ?? data?.items[0];
  if (!data || !box) return <p class="dim">{data && t("These cameras have no box with states yet.")}</p>;
  const states = box.states.map(({ name }) => name);
  const boxes = plain([...new Set(data.items.map(({ name }) => name))]);
  const initial = further?.states?.filter((each) => states.includes(each));
  return (
    <>
      <Field name="state_box" label={t("Box")} options={boxes} initial={box.name} onValue={pick} />
      <Choices key={box.name} name="states" label={t("States (none chosen: all)")} options={plain(states)} initial={initial} />
      <Field name="changes" label={t("When")} options={MEANINGS} initial={changes ? "changes" : ""} />
    </>
  );
}

const STATE: Part = {
  label: t("State"),
  describe: ({ further, changes }) => {
    const { state_box: box = "", states = [] } = further ?? {};
    if (!box || !states.length) return box;
    return changes ? t("{0} changes to {1}", box, listed(states)) : `${box}: ${listed(states)}`;
  },
  Fields: BoxFields,
  read: ({ all, text }, plan) => {
    if (!text("state_box")) throw ApiError.at("state_box", t("These cameras have no box with states yet."));
    return { ...withSubject(plan, { state_box: text("state_box"), states: all("states") }), changes: !!text("changes") };
  },
  remove,
  appliesTo,
};

export const RECOGNISED_PARTS: Part[] = [
  choice("sounds", t("Kind of sound"), () => soundOptions(useChoices()?.sounds), (sounds) => sounds.map(soundName)),
  STATE,
  choice("states", t("Parcel"), () => PARCEL_STATES, (states) => labelsOf(states, PARCEL_STATES)),
  choice("faces", t("Face"), () => FACES, (faces) => labelsOf(faces, FACES)),
  choice("names", t("Name"), () => plain(useChoices()?.names ?? []), (names) => names),
];
