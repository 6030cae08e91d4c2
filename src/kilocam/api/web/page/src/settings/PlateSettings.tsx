// Lists of known number plates: typed, pasted from a spreadsheet, or read from a file.
import { useState } from "preact/hooks";
import { api } from "../api";
import { announce, attempt, closeDialog, openDialog } from "../ui/Dialog";
import { Field, Form, Pending, Trouble, Values, newId } from "../ui/Form";
import { ListedPlate, PlateListDetails } from "../operations";
import { CheckedText, PlatePreview, PlateText, checkText } from "./PlatePreview";
import { useLoad } from "../ui/useLoad";
import { t } from "../i18n";
import "../events/plate.css";

const allEntries = (list: PlateListDetails): ListedPlate[] => [...list.entries, ...(list.inactive_entries ?? [])];
const asCell = (text = ""): string => (/[;"]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text);

/** A line for each plate; a header only if some have dates. */
function asLines(entries: ListedPlate[]): string[] {
  const rows = entries.map((each) => [each.plate, each.name, each.valid_from, each.valid_until]);
  if (rows.some((cells) => cells[2] || cells[3])) rows.unshift([t("Plate"), t("Name"), t("From"), t("Until")]);
  return rows.map((cells) => cells.map(asCell).join("; ").replace(/(; )+$/, ""));
}

export function PlateSettings() {
  const { data, trouble, reload } = useLoad(() => api("list_plate_lists", {}));
  const change = async (id: string) => {
    const list = await api("get_plate_list", { id });
    openDialog(list.name, <PlateListForm list={list} reload={reload} />);
  };
  return (
    <>
      <p>{t("Events show the name of a known plate. Search for it, or be notified of plates that are on no list.")}</p>
      {data && !data.enabled && <Trouble text={t("An administrator has switched number plates off.")} />}
      <div class="bar">
        <button class="main" onClick={() => openDialog(t("Add a list"), <PlateListForm reload={reload} />)}>
          {t("Add a list")}
        </button>
      </div>
      {(trouble || !data) && <Pending trouble={trouble} />}
      <ul class="rows">
        {data?.items.map(({ id, name, count }) => (
          <li key={id}>
            <b>{name}</b>
            <small class="spread">{t("Plates: {0}", count)}</small>
            <button aria-label={t("Change {0}", name)} onClick={attempt(() => change(id))}>
              {t("Change")}
            </button>
          </li>
        ))}
      </ul>
    </>
  );
}

function PlateListForm({ list, reload }: { list?: PlateListDetails; reload: () => void }) {
  const restore = (old: PlateListDetails) =>
    api("put_plate_list", { id: old.id, name: old.name, entries: allEntries(old) }).then(reload);
  const [id] = useState(list?.id ?? newId());
  const [checked, setChecked] = useState<CheckedText[]>();
  const [isChanged, setIsChanged] = useState(false);
  const change = (value: string) => {
    setIsChanged(isChanged || !!value);
    setChecked(undefined);
  };
  const lines = asLines(list ? allEntries(list) : []);
  const save = async (values: Values) => {
    const [name, typed, file] = [values.text("name"), values.text("plates").trim(), values.get("file") as File];
    const texts: PlateText[] = [];
    if (typed && typed.split(/\r?\n/).join("\n") !== lines.join("\n")) {
      // A spreadsheet pastes tabs between its cells.
      const body = new Blob([values.text("plates").replaceAll("\t", ";")], { type: "text/plain" });
      const columns = lines[0] && typed.startsWith(lines[0]) ? "plate,name" : "";
      texts.push({ id, name, body, columns, replace: true });
    }
    if (file.size) texts.push({ id, name, body: file });
    if (isChanged && !checked) return setChecked(await Promise.all(texts.map(checkText)));
    const problem = checked?.find((each) => each.result.problem)?.result.problem;
    if (problem) throw new Error(t("Correct the list first."));
    let saved = await api("put_plate_list", { id, name, entries: typed ? null : [] });
    for (const { text } of checked ?? []) saved = await api("import_plates", { ...text, name }).finally(reload);
    reload();
    closeDialog();
    announce(t("Plates: {0}", saved.count), list && (() => restore(list)));
  };
  const remove = async (removed: PlateListDetails) => {
    await api("remove_plate_list", { id }).then(reload);
    closeDialog();
    announce(t("{0} was removed", removed.name), () => restore(removed));
  };
  return (
    <div class="plate-list">
      <Form
        submit={isChanged && !checked ? t("Check the list") : t("Save")}
        onSubmit={save}
        beside={
          list && (
            <button type="button" onClick={attempt(() => remove(list))}>
              {t("Remove")}
            </button>
          )
        }
      >
        <Field name="name" label={t("Name")} initial={list?.name} required />
        <Field
          name="plates"
          label={t("Plates")}
          type="lines"
          initial={lines.join("\n")}
          onValue={change}
          hint={t("One in each line, such as “B AB 123; Anna”. You can paste rows of a spreadsheet.")}
        />
        <Field
          name="file"
          label={t("Add the plates of a CSV file")}
          type="file"
          accept=".csv,.tsv,.txt"
          onValue={change}
        />
        {checked?.map((each, n) => (
          <PlatePreview
            key={n}
            checked={each}
            onChecked={(next) => setChecked((all) => all?.map((old) => (old.text.body === next.text.body ? next : old)))}
          />
        ))}
      </Form>
    </div>
  );
}
