// The fields for sounds, states and names. Their choices are those that exist at the server.
import { api } from "../api";
import { Choices, Field, plain } from "../ui/Form";
import { FieldsProps } from "./partFields";
import { soundOptions } from "../events/recognised";
import { useLoad } from "../ui/useLoad";
import { useWatched } from "./places";
import { t } from "../i18n";

const isSame = (one: string, other: string) => one.toLowerCase() === other.toLowerCase();

/** Case does not matter to the server, so each name is offered once, as the alert spells it. */
const optionsWith = (names: string[], chosen: string[] = []) =>
  plain([...new Set(names.map((name) => [...chosen, ...names].find((each) => isSame(each, name))!))]);

export const SoundFields = ({ alert, change }: FieldsProps) => (
  <Choices
    name="sounds"
    label={t("Sounds (none chosen: all)")}
    options={soundOptions(useLoad(() => api("list_condition_choices", {})).data?.sounds)}
    initial={alert.sounds}
    onValue={(sounds) => change({ sounds, classes: ["sound"] })}
  />
);

export function StateFields({ alert, change }: FieldsProps) {
  const { state_box: chosen = "", states } = alert;
  const watched = useWatched(alert);
  const { data } = useLoad(() => api("list_state_boxes", {}));
  const boxes = data?.items.filter(({ camera }) => watched.has(camera)) ?? [];
  const offered = boxes.filter(({ name }) => !chosen || isSame(name, chosen)).flatMap((box) => box.states);
  return (
    <>
      <Field
        name="state_box"
        label={t("Box")}
        options={[["", t("Any box")], ...optionsWith([...boxes.map(({ name }) => name), chosen].filter(Boolean), [chosen])]}
        initial={chosen}
        hint={data && !boxes.length ? t("These cameras have no box with states yet.") : undefined}
        onValue={(state_box) => change({ state_box, states: [], classes: ["state"] })}
      />
      <Choices
        key={chosen}
        name="states"
        label={t("States (none chosen: all)")}
        options={optionsWith(offered.map(({ name }) => name), states)}
        initial={states}
        onValue={(states) => change({ states, classes: ["state"] })}
      />
      <Field
        name="min_seconds"
        label={t("For at least so many minutes")}
        type="number"
        min={0}
        step="any"
        initial={alert.min_seconds ? String(Number((alert.min_seconds / 60).toFixed(2))) : ""}
        hint={t("Leave it empty for a message at each change.")}
        onValue={(minutes) => change({ min_seconds: Math.round(Number(minutes) * 60) })}
      />
    </>
  );
}

export function NameFields({ alert, change }: FieldsProps) {
  const names = useLoad(() => api("list_condition_choices", {})).data?.names;
  return (
    <>
      <Choices
        name="names"
        label={t("Names, by face or by plate")}
        options={optionsWith(names ?? [], alert.names)}
        initial={alert.names}
        onValue={(names) => change({ names })}
      />
      {names?.length === 0 && <p class="dim">{t("No names are known yet, or you may not see them.")}</p>}
    </>
  );
}
