// Forms whose fields have the names of the API, so that a refusal appears at its field.
import { ComponentChildren, JSX, createContext } from "preact";
import { useContext, useId, useState } from "preact/hooks";
import { ApiError } from "../api";
import { t } from "../i18n";

type Refusal = { field: string; message: string };
const NONE: Refusal = { field: "", message: "" };
const RefusalContext = createContext(NONE);

export class Values extends FormData {
  text = (name: string): string => String(this.get(name) ?? "");
  all = (name: string): string[] => this.getAll(name).map(String);
  /** Of a field with names between commas. */
  list = (name: string): string[] =>
    this.text(name)
      .split(",")
      .map((each) => each.trim())
      .filter(Boolean);
}

export function Trouble({ text, id }: { text: string; id?: string }) {
  if (!text) return null;
  return (
    <p class="trouble" role="alert" id={id}>
      {text.charAt(0).toUpperCase() + text.slice(1)}
    </p>
  );
}

/** Stands in for data that has not come, so that a list never looks empty before it is known. */
export const Pending = ({ trouble }: { trouble: string }) =>
  trouble ? <Trouble text={trouble} /> : <p class="dim" role="status">{t("Loading…")}</p>;

type FormProps = {
  submit: string;
  onSubmit: (values: Values) => Promise<unknown>; // the values have the name of the pressed button
  beside?: ComponentChildren; // further buttons
  children?: ComponentChildren;
};

export function Form({ submit, onSubmit, beside, children }: FormProps) {
  const [refusal, setRefusal] = useState(NONE);
  const [busy, setBusy] = useState(false);
  const send = async (form: HTMLFormElement, button: HTMLElement | null) => {
    setBusy(true);
    setRefusal(NONE);
    try {
      const values = new Values(form);
      if (button instanceof HTMLButtonElement && button.name) values.set(button.name, "");
      await onSubmit(values);
    } catch (error) {
      const [first] = error instanceof ApiError ? error.fields : [];
      const find = (name = "") => form.querySelector<HTMLElement>(`[data-field="${CSS.escape(name)}"]`);
      const input = find(first?.field) ?? find(first?.field.split(".")[0]);
      const field = input?.dataset.field ?? "";
      setRefusal(
        input ? { field, message: first!.message } : { field: "", message: (error as Error).message },
      );
      input?.closest("details")?.setAttribute("open", "");
      input?.focus();
    }
    setBusy(false);
  };
  return (
    <form
      class="form"
      aria-busy={busy}
      onSubmit={(event) => {
        event.preventDefault();
        if (!busy) void send(event.currentTarget, event.submitter);
      }}
    >
      <RefusalContext.Provider value={refusal}>{children}</RefusalContext.Provider>
      <Trouble text={refusal.field ? "" : refusal.message} />
      <div class="bar">
        <button class="main" disabled={busy}>
          {busy ? t("One moment…") : submit}
        </button>
        {beside}
      </div>
    </form>
  );
}

export type Option = readonly [value: string, label: string];
export const plain = (values: string[]): Option[] => values.map((value) => [value, value]);
export const labelsOf = (values: string[], options: Option[]): string[] =>
  values.map((value) => options.find(([each]) => each === value)?.[1] ?? value);

type FieldProps = Pick<
  JSX.IntrinsicElements["input"],
  "required" | "placeholder" | "autocomplete" | "min" | "max" | "step" | "accept" | "inputMode" | "disabled"
> & {
  name: string;
  label: string;
  type?: string;
  hint?: ComponentChildren;
  suggestions?: string[];
  initial?: string;
  options?: readonly Option[]; // makes it a list to choose from
  onValue?: (value: string) => void;
};

export function Field({
  name,
  label,
  hint,
  initial,
  options,
  suggestions,
  onValue,
  type = "text",
  ...others
}: FieldProps) {
  const id = useId();
  const { field, message } = useContext(RefusalContext);
  const [value, setValue] = useState(initial ?? options?.[0]?.[0] ?? "");
  const shared = {
    id,
    name,
    disabled: others.disabled,
    "data-field": name,
    "aria-invalid": field === name,
    "aria-describedby": field === name || hint ? `${id}-note` : undefined,
    onInput: ({ currentTarget }: { currentTarget: { value: string } }) => {
      setValue(currentTarget.value);
      onValue?.(currentTarget.value);
    },
  };
  return (
    <div class="entry">
      <label for={id}>{label}</label>
      {options ? (
        <select {...shared} value={value}>
          {options.map(([each, text]) => (
            <option key={each} value={each}>
              {text}
            </option>
          ))}
        </select>
      ) : type === "lines" ? (
        <textarea {...shared} value={value} rows={2} required={others.required} placeholder={others.placeholder} spellcheck={!others.placeholder} />
      ) : (
        <input {...shared} {...others} type={type as "text"} defaultValue={initial} spellcheck={false} list={suggestions && `${id}-list`} />
      )}
      {suggestions && (
        <datalist id={`${id}-list`}>
          {suggestions.map((each) => (
            <option key={each} value={each} />
          ))}
        </datalist>
      )}
      {field === name ? (
        <Trouble text={message} id={`${id}-note`} />
      ) : (
        hint && <small id={`${id}-note`}>{hint}</small>
      )}
    </div>
  );
}

type CheckProps = { name: string; label: string; initial?: boolean; onValue?: (isChecked: boolean) => void };

export function Check({ name, label, initial, onValue }: CheckProps) {
  return (
    <label class="check">
      <input type="checkbox" name={name} defaultChecked={initial} onChange={(event) => onValue?.(event.currentTarget.checked)} />
      {label}
    </label>
  );
}

const MAX_SHOWN = 60;
type ChoicesProps = {
  name: string;
  label: string;
  options: readonly Option[];
  initial?: string[];
  onValue?: (chosen: string[]) => void;
};

/** Any number of options; the values have the order in which they were chosen. */
export function Choices({ name, label, options, initial = [], onValue }: ChoicesProps) {
  const { field, message } = useContext(RefusalContext);
  const [chosen, setChosen] = useState(initial);
  const [wanted, setWanted] = useState("");
  // What is ticked stays in sight when it is no option any more.
  const others = [...new Set([...initial, ...chosen])].filter((value) => !options.some(([each]) => each === value));
  const all = [...options, ...plain(others)];
  const choose = (next: string[]) => {
    setChosen(next);
    onValue?.(next);
  };
  if (!all.length) return null;
  const found = all.filter(([, text]) => text.toLowerCase().includes(wanted.toLowerCase()));
  return (
    <fieldset data-field={name} tabindex={-1}>
      <legend>{label}</legend>
      {all.length > 12 && (
        <input
          type="search"
          aria-label={t("Narrow the list")}
          placeholder={t("Narrow the list")}
          onInput={(event) => setWanted(event.currentTarget.value)}
        />
      )}
      <div class="choices">
        {found
          .filter(([value], n) => n < MAX_SHOWN || chosen.includes(value))
          .map(([value, text]) => (
            <label key={value} class="check">
              <input
                type="checkbox"
                checked={chosen.includes(value)}
                onChange={() => choose(toggled(chosen, value))}
              />
              {text}
            </label>
          ))}
        {found.length > MAX_SHOWN && <small>{t("and {0} more", found.length - MAX_SHOWN)}</small>}
      </div>
      {chosen.map((value) => (
        <input key={value} type="hidden" name={name} value={value} />
      ))}
      {field === name && <Trouble text={message} />}
    </fieldset>
  );
}

export const toggled = (list: string[], value: string): string[] =>
  list.includes(value) ? list.filter((each) => each !== value) : [...list, value];

export const cameraOptions = (cameras: { id: string; name: string }[]): Option[] =>
  cameras.map(({ id, name }) => [id, name]);

/** An id for a new object; `crypto.randomUUID` needs https. */
export const newId = (): string => crypto.getRandomValues(new BigUint64Array(1))[0]!.toString(36);
