// Shows what Frigate's settings file would bring, and then imports it.
import { useState } from "preact/hooks";
import { ApiError, api } from "../../api";
import { announce, openDialog } from "../../ui/Dialog";
import { Field, Form, Pending, Trouble } from "../../ui/Form";
import { FrigateImportOut, FrigateRow } from "../../operations";
import { SameCamerasCheck } from "../SameCamera";
import { useLoad } from "../../ui/useLoad";
import { useSettled } from "../../ui/useSettled";
import { useShared } from "../../session";
import { t } from "../../i18n";

/** As on the server. */
const MAX_BYTES = 256 << 10;
const RESULTS: Record<FrigateRow["result"], string> = {
  added: t("New"),
  changed: t("Gets what it lacks"),
  unchanged: t("Is here already"),
  refused: t("Refused"),
  "": "",
};

export const isFrigateFile = ({ name }: File): boolean => /\.ya?ml$/i.test(name);
export const importFrigate = (file?: File): void =>
  openDialog(t("Come from Frigate"), <ImportFrigate key={file && [file.name, file.lastModified].join()} dropped={file} />);

async function send(chosen: File, variables: string, same_camera: boolean, dry_run: boolean): Promise<FrigateImportOut> {
  if (chosen.size > MAX_BYTES) throw ApiError.at("file", t("This file is too large for Frigate's settings. Choose config.yml."));
  const bytes = new Uint8Array(await chosen.arrayBuffer());
  const file = btoa(Array.from(bytes, (each) => String.fromCharCode(each)).join(""));
  return api("import_frigate", { file, variables, same_camera, dry_run });
}

function ImportFrigate({ dropped }: { dropped?: File }) {
  const { reloadCameras } = useShared();
  const [file, setFile] = useState(dropped);
  const [typed, setTyped] = useState("");
  const variables = useSettled(typed);
  const [imported, setImported] = useState<FrigateImportOut>();
  const [sameFor, setSameFor] = useState<File>(); // the choice does not hold for another file
  const isSame = !!file && sameFor === file;
  // With its file, because an earlier answer stays while a new one loads.
  const { data, trouble } = useLoad(
    async () => file && { file, plan: await send(file, variables, isSame, true) },
    [file, variables, isSame],
  );
  const plan = data?.file === file && !trouble ? data?.plan : undefined;
  const shown = imported ?? plan;
  const needsVariables = !!typed || !!plan?.rows.some(({ text }) => text.includes(": not set;"));
  const confirm = async () => {
    const done = await send(file!, typed, isSame, false).finally(reloadCameras);
    if (done.rows.some(({ result }) => result === "refused")) setImported(done);
    else announce(t("The cameras were imported"));
  };
  return (
    <div class="form" onInput={() => setImported(undefined)}>
      <label class="drop-field">
        <b>{file?.name ?? t("Drop config.yml here, or choose it")}</b>
        <input type="file" accept=".yml,.yaml,.json" onChange={(event) => setFile(event.currentTarget.files?.[0])} />
      </label>
      {needsVariables && (
        <Field
          name="variables"
          type="lines"
          label={t("Variables")}
          placeholder="FRIGATE_RTSP_PASSWORD=…"
          hint={t("The file names passwords that it does not hold. Paste their lines from your .env file.")}
          onValue={setTyped}
        />
      )}
      {file && !shown && <Pending trouble={trouble} />}
      {shown && <Rows {...shown} />}
      {imported && <p role="status">{t("The other cameras were imported.")}</p>}
      {plan && !imported && (
        <Form submit={t("Import")} onSubmit={confirm}>
          <SameCamerasCheck ids={plan.removed_ids} initial={isSame} onValue={(same) => setSameFor(same ? file : undefined)} />
          <small>{t("Some cameras allow only one connection: stop Frigate for them.")}</small>
        </Form>
      )}
    </div>
  );
}

function Rows({ rows, left_out }: FrigateImportOut) {
  return (
    <>
      <ul class="rows frigate-rows">
        {rows.map(({ id, result, text, details = [] }, n) => (
          <li key={n}>
            <b class="spread">{id}</b>
            <span class={`state ${result === "refused" ? "bad" : ""}`}>{RESULTS[result]}</span>
            <div lang="en">
              {result === "refused" ? <Trouble text={text} /> : <small>{text}</small>}
              {details.map((each) => (
                <small key={each}>{each}</small>
              ))}
            </div>
          </li>
        ))}
      </ul>
      {!!left_out.length && <p>{t("Left out: {0}", left_out.join(", "))}</p>}
    </>
  );
}
