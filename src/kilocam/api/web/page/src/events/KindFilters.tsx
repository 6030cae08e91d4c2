// Without words, the search lists one kind of event: sounds, states, parcels or faces.
import { api } from "../api";
import { AlertMe } from "../alerts/openAlert";
import { FACES, PARCEL_STATES, soundOptions } from "./recognised";
import { Option, plain } from "../ui/Form";
import { classIcon } from "../ui/classes";
import { useLoad } from "../ui/useLoad";
import { t } from "../i18n";

/** `kind` is a class. The others are parameters of the list of events. */
export const NO_KIND = { kind: "", sound: "", state_box: "", state: "", face: "" };
export type KindChoice = typeof NO_KIND;
type Given = { only: KindChoice; choose: (change: Partial<KindChoice>) => void };

const KINDS: Option[] = [
  ["sound", t("Sounds")],
  ["state", t("States")],
  ["package", t("Parcels")],
  ["person", t("People")],
];
const namesOf = (named: { name: string }[]) => plain([...new Set(named.map(({ name }) => name))]);
const listOf = (value: string) => (value ? [value] : []);

export function KindFilters({ only, choose }: Given) {
  const { kind, sound, state_box, state, face } = only;
  const alert = { classes: [kind], sounds: listOf(sound), state_box, states: listOf(state), faces: listOf(face) };
  return (
    <div class="bar" data-testid="kinds">
      {KINDS.map(([label, text]) => {
        const Icon = classIcon(label);
        const toggle = () => choose({ ...NO_KIND, kind: label === kind ? "" : label });
        return (
          <button key={label} class="chip" aria-pressed={label === kind} onClick={toggle}>
            <Icon aria-hidden="true" />
            {text}
          </button>
        );
      })}
      {kind && <KindValues {...{ only, choose }} />}
      {kind && <AlertMe class="chip" label={t("Alert me")} start={{ alert }} />}
    </div>
  );
}

function KindValues({ only, choose }: Given) {
  const sounds = useLoad(() => api("list_condition_choices", {})).data?.sounds;
  const boxes = useLoad(() => api("list_state_boxes", {})).data?.items ?? [];
  const states = boxes.filter(({ name }) => ["", name].includes(only.state_box)).flatMap((box) => box.states);
  const select = (name: keyof KindChoice, any: string, options: Option[]) => (
    <select aria-label={any} value={only[name]} onChange={({ currentTarget }) => choose({ state: "", [name]: currentTarget.value })}>
      {[["", any], ...options].map(([value, text]) => (
        <option key={value} value={value}>
          {text}
        </option>
      ))}
    </select>
  );
  if (only.kind === "sound") return select("sound", t("Any sound"), soundOptions(sounds));
  if (only.kind === "package") return select("state", t("Delivered or taken"), PARCEL_STATES);
  if (only.kind === "person") return select("face", t("Any face"), FACES);
  return (
    <>
      {select("state_box", t("Any box"), namesOf(boxes))}
      {select("state", t("Any state"), namesOf(states))}
    </>
  );
}
