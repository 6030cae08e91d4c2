// Shows how a text with plates is read before it is saved, and lets the user correct that.
import { useRef } from "preact/hooks";
import { api } from "../api";
import { attempt } from "../ui/Dialog";
import { Field, Option, Trouble } from "../ui/Form";
import { ListedPlate, Operations, PlateImport } from "../operations";
import { t } from "../i18n";

export type PlateText = Operations["import_plates"][0];
export type CheckedText = { text: PlateText; result: PlateImport };
const MAX_SHOWN = 200;

/** With `replace`, the result has only the plates of this text. */
export const checkText = async (text: PlateText): Promise<CheckedText> => ({
  text,
  result: await api("import_plates", { ...text, replace: true, dry_run: true }),
});

const roles = (): Option[] => [
  ["plate", t("Plate")],
  ["name", t("Name")],
  ["allowed", t("Allowed, if yes")],
  ["blocked", t("Blocked, if yes")],
  ["from", t("Valid from")],
  ["until", t("Valid until")],
  ["period", t("Valid from and until")],
  ["ignore", t("Not used")],
];

const describePeriod = ({ valid_from: from, valid_until: until }: ListedPlate): string =>
  [from && `${t("From")} ${from}`, until && `${t("Until")} ${until}`].filter(Boolean).join(" · ");

type Props = { checked: CheckedText; onChecked: (next: CheckedText) => void };

export function PlatePreview({ checked, onChecked }: Props) {
  const { columns = [], left_out: leftOut = [], problem = "", entries, inactive_entries: later = [] } = checked.result;
  const wanted = useRef(checked.text);
  const choose = (changes: Partial<PlateText>) => {
    const text = (wanted.current = { ...wanted.current, ...changes });
    attempt(() => checkText(text).then((next) => text === wanted.current && onChecked(next)))();
  };
  const chooseRole = (column: number, role: string) => {
    const chosen = (wanted.current.columns ?? "").split(",");
    choose({ columns: columns.map((_, n) => (n === column ? role : (chosen[n] ?? ""))).join(",") });
  };
  const has = (...some: string[]) => columns.some(({ role }) => some.includes(role));
  const mayBlock = has("allowed", "blocked") || problem.includes("take=") || leftOut.some((each) => each.plate);
  const reasons = { allowed: t("allowed"), blocked: t("blocked"), expired: t("expired"), no_plate: t("no plate") };
  const { body } = checked.text;
  return (
    <fieldset class="plate-preview">
      <legend>{body instanceof File ? body.name : t("Plates")}</legend>
      <div class="plate-columns">
        {columns.map(({ title, role, examples }, n) => (
          <Field
            key={`${n} ${role}`}
            name={`column-${n}`}
            label={title || t("Column {0}", n + 1)}
            options={role === "unclear" ? [["", t("Please choose")], ...roles()] : roles()}
            initial={role === "unclear" ? "" : role}
            hint={examples.join(" · ")}
            onValue={(value) => chooseRole(n, value)}
          />
        ))}
      </div>
      {(mayBlock || checked.text.take) && (
        <Field
          name="take"
          label={t("Put on this list")}
          options={[
            ["allowed", t("The allowed plates")],
            ["blocked", t("The blocked plates")],
          ]}
          initial={checked.text.take}
          onValue={(take) => choose({ take: take as PlateText["take"] })}
        />
      )}
      {(problem.includes("date_order") || checked.text.date_order) && (
        <Field
          name="date_order"
          label={t("Order in dates")}
          options={[
            ["", t("Please choose")],
            ["dmy", t("Day, month, year")],
            ["mdy", t("Month, day, year")],
            ["ymd", t("Year, month, day")],
          ]}
          initial={checked.text.date_order ?? ""}
          onValue={(order) => choose({ date_order: (order || null) as PlateText["date_order"] })}
        />
      )}
      <Trouble text={problem} />
      {!problem && (
        <>
          <p role="status">{t("Valid now: {0}. Valid at another time: {1}. Left out: {2}.", entries.length, later.length, leftOut.length)}</p>
          <ul tabindex={0} aria-label={t("Plates")}>
            {leftOut.slice(0, MAX_SHOWN).map(({ line, plate, reason }, n) => (
              <li key={n}>
                <s>{plate}</s> <small>{t("Line {0}: {1}", line, reasons[reason])}</small>
              </li>
            ))}
            {[...later, ...entries].slice(0, MAX_SHOWN).map((each, n) => (
              <li key={`entry ${n}`}>
                <b>{each.plate}</b> {each.name} <small>{describePeriod(each)}</small>
              </li>
            ))}
            {later.length + entries.length > MAX_SHOWN && (
              <li>{t("and {0} more", later.length + entries.length - MAX_SHOWN)}</li>
            )}
          </ul>
        </>
      )}
    </fieldset>
  );
}
