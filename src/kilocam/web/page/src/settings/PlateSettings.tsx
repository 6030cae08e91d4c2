// Lists of known number plates: typed, pasted from a spreadsheet, or read from a file.
import { useState } from "preact/hooks";
import { api } from "../api";
import { announce, attempt, closeDialog, openDialog } from "../ui/Dialog";
import { Field, Form, Trouble, Values, newId } from "../ui/Form";
import { ListedPlate, PlateListDetails } from "../operations";
import { useLoad } from "../ui/useLoad";
import { t } from "../i18n";
import "../events/plate.css";

const asLine = ({ plate, name = "" }: ListedPlate): string =>
  name ? `${plate}; ${/[;"]/.test(name) ? `"${name.replaceAll('"', '""')}"` : name}` : plate;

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
      <Trouble text={trouble} />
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
  const restore = ({ id, name, entries }: PlateListDetails) => api("put_plate_list", { id, name, entries }).then(reload);
  const [id] = useState(list?.id ?? newId());
  const save = async (values: Values) => {
    const name = values.text("name");
    // A spreadsheet pastes tabs between its cells.
    const typed = new Blob([values.text("plates").replaceAll("\t", ";")], { type: "text/plain" });
    let saved = await api("import_plates", { id, name, replace: true, body: typed });
    const file = values.get("file") as File;
    if (file.size) saved = await api("import_plates", { id, body: file }).finally(reload);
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
        submit={t("Save")}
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
          initial={list?.entries.map(asLine).join("\n")}
          hint={t("One in each line, such as “B AB 123; Anna”. You can paste rows of a spreadsheet.")}
        />
        <Field name="file" label={t("Add the plates of a CSV file")} type="file" accept=".csv,.tsv,.txt" />
      </Form>
    </div>
  );
}
