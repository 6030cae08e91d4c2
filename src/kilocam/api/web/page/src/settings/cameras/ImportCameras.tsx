// Checks a CSV file of cameras, and then imports it.
import { useState } from "preact/hooks";
import { api } from "../../api";
import { announce } from "../../ui/Dialog";
import { Field, Form, Trouble, Values } from "../../ui/Form";
import { ImportOut } from "../../operations";
import { describeLoss } from "../footageLoss";
import { useOperation } from "../../operations/useOperation";
import { useShared } from "../../session";
import { SiteField } from "./SiteField";
import { t } from "../../i18n";

export function ImportCameras() {
  const { reloadCameras } = useShared();
  const { run, bar } = useOperation(t("Import"));
  const [checked, setChecked] = useState<ImportOut>();
  const [site, setSite] = useState("");
  const chooseSite = (name: string) => {
    setSite(name);
    setChecked(undefined);
  };
  const { rows, ignored_columns: ignored = [] } = checked ?? {};
  const loss = checked?.loss ? describeLoss(checked.loss) : "";
  const count = (result: string) => rows?.filter((row) => row.result === result).length;
  const send = async (values: Values) => {
    if (loss && !confirm(`${loss}\n\n${t("Delete this footage?")}`)) return;
    const body = values.get("file") as File;
    if (!rows) return setChecked(await api("import_cameras", { body, site, dry_run: true }));
    const answer = (await run("import_cameras", { body, site }).finally(reloadCameras)) as ImportOut;
    setChecked(answer);
    const refused = answer.rows.filter((row) => row.problem).length;
    if (refused <= count("refused")!) announce(t("The list was imported"));
  };
  return (
    <Form submit={rows ? t("Import") : t("Check the file")} onSubmit={send}>
      <SiteField site={site} onSite={chooseSite} />
      <Field
        name="file"
        label={t("CSV file")}
        type="file"
        accept=".csv,.tsv,.txt"
        required
        onValue={() => setChecked(undefined)}
        hint={t("It needs the columns name and url. An exported list shows all columns.")}
      />
      {!!ignored.length && <p>{t("Unknown columns are left out: {0}", ignored.join(", "))}</p>}
      {rows && (
        <p role="status">
          {t(
            "New: {0}. Changed: {1}. Unchanged: {2}. Refused: {3}.",
            count("added"),
            count("changed"),
            count("unchanged"),
            count("refused"),
          )}
        </p>
      )}
      <Trouble text={loss} />
      {rows
        ?.filter((row) => row.problem || row.loss)
        .map(({ line, name, problem, loss }) => (
          <p key={line} class="trouble">
            {t("Line {0}: {1}", line, problem || `${name}: ${loss}`)}
          </p>
        ))}
      {bar}
    </Form>
  );
}
