// The list of all cameras, and its import.
import { useState } from "preact/hooks";
import { addCamera } from "./AddCamera";
import { api, urlOf } from "../api";
import { announce, openDialog } from "../ui/Dialog";
import { EditCameras } from "./EditCameras";
import { Field, Form, Trouble, Values, toggled } from "../ui/Form";
import { describeLoss } from "./footageLoss";
import { formatBytes } from "../format";
import { CameraStateLabel, matches } from "../live/LiveView";
import { CameraOut, ImportOut } from "../operations";
import { useShared } from "../session";
import { useLoad } from "../ui/useLoad";
import { t } from "../i18n";

const edit = (cameras: CameraOut[]) =>
  openDialog(
    cameras.length === 1 ? cameras[0]!.name : t("Change {0} cameras", cameras.length),
    <EditCameras cameras={cameras} />,
  );

/** Changes when a camera may follow another rule. */
const retentionInputs = (cameras: CameraOut[]): string =>
  cameras.map(({ id, keep, groups }) => [id, keep, groups]).join();

export function CameraSettings() {
  // While the database is away, cameras may have no settings.
  const cameras = useShared().cameras.filter((each): each is CameraOut => "version" in each);
  const storage = useLoad(() => api("get_storage", {})).data;
  const rules = useLoad(() => api("list_retention_rules", {}), [retentionInputs(cameras)]).data;
  const ruleOf = new Map(rules?.items.map(({ camera, rule }) => [camera, rule]));
  const [wanted, setWanted] = useState("");
  const [ticked, setTicked] = useState<string[]>([]);
  const shown = cameras.filter((camera) => matches(camera, wanted));
  const chosen = shown.filter(({ id }) => ticked.includes(id));
  const isAll = !!chosen.length && chosen.length === shown.length;
  const bytesPerDay = (cameras.reduce((sum, { status }) => sum + status.bitrate_bps, 0) / 8) * 86_400;
  return (
    <>
      <div class="bar">
        <button class="main" onClick={addCamera}>
          {t("Add a camera")}
        </button>
        <button onClick={() => openDialog(t("Import a list"), <ImportCameras />)}>
          {t("Import a list")}
        </button>
        <a class="button" href={urlOf("export_cameras", {})}>
          {t("Export the list")}
        </a>
        <span class="spread" />
        <input
          type="search"
          class="find"
          aria-label={t("Find a camera")}
          placeholder={t("Find a camera")}
          onInput={(event) => setWanted(event.currentTarget.value)}
        />
      </div>
      {storage && storage.max_bytes > 0 && (
        <small>
          {t(
            "These cameras record about {0} a day. {1} are free, and footage may take {2}.",
            formatBytes(bytesPerDay),
            formatBytes(storage.free_bytes),
            formatBytes(storage.max_bytes),
          )}
        </small>
      )}
      <div class="bar">
        <label class="check">
          <input
            type="checkbox"
            checked={isAll}
            onChange={() => setTicked(isAll ? [] : shown.map(({ id }) => id))}
          />
          {t("Choose all")}
        </label>
        <button disabled={!chosen.length} onClick={() => edit(chosen)}>
          {t("Change the chosen ones")}
        </button>
      </div>
      <ul class="rows">
        {shown.map((camera) => (
          <li key={camera.id}>
            <label class="check">
              <input
                type="checkbox"
                checked={ticked.includes(camera.id)}
                onChange={() => setTicked(toggled(ticked, camera.id))}
              />
              <b>{camera.name}</b>
            </label>
            <small class="spread">
              {[...camera.groups, ...camera.labels, (ruleOf.get(camera.id) ?? rules?.default)?.keep].join(" · ")}
            </small>
            <CameraStateLabel camera={camera} silentSince={null} />
            <button aria-label={t("Change {0}", camera.name)} onClick={() => edit([camera])}>
              {t("Change")}
            </button>
          </li>
        ))}
      </ul>
    </>
  );
}

function ImportCameras() {
  const { reloadCameras } = useShared();
  const [checked, setChecked] = useState<ImportOut>();
  const { rows, ignored_columns: ignored = [], notes = [] } = checked ?? {};
  const loss = checked?.loss ? describeLoss(checked.loss) : "";
  const count = (result: string) => rows?.filter((row) => row.result === result).length;
  const send = async (values: Values) => {
    if (loss && !confirm(`${loss}\n\n${t("Delete this footage?")}`)) return;
    const answer = await api("import_cameras", { body: values.get("file") as File, dry_run: !rows });
    setChecked(answer);
    if (!rows) return;
    reloadCameras();
    const refused = answer.rows.filter((row) => row.problem).length;
    if (refused <= count("refused")!) announce(t("The list was imported"));
  };
  return (
    <Form submit={rows ? t("Import") : t("Check the file")} onSubmit={send}>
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
      {notes.map((note) => (
        <p key={note}>{note}</p>
      ))}
      <Trouble text={loss} />
      {rows
        ?.filter((row) => row.problem || row.loss)
        .map(({ line, name, problem, loss }) => (
          <p key={line} class="trouble">
            {t("Line {0}: {1}", line, problem || `${name}: ${loss}`)}
          </p>
        ))}
    </Form>
  );
}
