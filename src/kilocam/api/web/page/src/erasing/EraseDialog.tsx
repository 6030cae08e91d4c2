// Erases an event or a time of a camera: preview, reason, progress, result.
import { useState } from "preact/hooks";
import { ApiError, api } from "../api";
import { formatDuration } from "../format";
import { t } from "../i18n";
import { ErasurePreview, ErasureResult, OperationStatus } from "../operations";
import { FileProgress } from "../evidence/ExportFile";
import { runOperation } from "../operations/runOperation";
import { recountUnseen } from "../review/UnseenBadge";
import { forgetConversations } from "../ask/conversation";
import { reloadView, setQuery } from "../route";
import { useShared } from "../session";
import { closeDialog, openDialog, useFocusInDialog } from "../ui/Dialog";
import { Field, Form, Pending, Trouble, Values } from "../ui/Form";
import { useLoad } from "../ui/useLoad";
import { ErasedTime, ErasureReport, OutOfReach } from "./ErasureReport";
import "./erasing.css";

/** The id of an event, or that of a camera with a time. */
type Wanted = { id: string } | { id: string; from: string; to: string };

export const openErasure = (wanted: Wanted): void =>
  openDialog("from" in wanted ? t("Erase footage") : t("Erase this event"), <EraseDialog wanted={wanted} />);

/** Lists, answers, pictures and buffered video of the open view may hold what was erased. */
function forgetErased(): void {
  forgetConversations();
  if (location.hash.startsWith("#/camera/")) setQuery({ clip: "", erase: "", event: "" });
  if (!location.hash.startsWith("#/settings")) reloadView();
  recountUnseen();
}

function EraseDialog({ wanted }: { wanted: Wanted }) {
  const { reloadCameras } = useShared();
  const loaded = useLoad(() => ("from" in wanted ? api("preview_footage_erasure", wanted) : api("preview_event_erasure", wanted)));
  const preview = loaded.data;
  const [status, setStatus] = useState<OperationStatus>();
  const [result, setResult] = useState<ErasureResult>();
  useFocusInDialog([preview, result]);
  const erase = async ({ text }: Values) => {
    const reason = text("reason").trim();
    if (!reason) throw ApiError.at("reason", t("Give a reason."));
    const show = (_: number, now: OperationStatus) => setStatus(now);
    try {
      // The preview has cut an end in the future, and no more may go than it has shown.
      const erasing =
        "from" in wanted
          ? runOperation("erase_footage", { ...wanted, to: preview!.end, reason }, show)
          : runOperation("erase_event", { ...wanted, reason }, show);
      setResult((await erasing) as ErasureResult);
    } catch (error) {
      setStatus(undefined);
      if ((error as ApiError).status === 409) loaded.reload(); // somebody may have saved a case meanwhile
      throw error;
    }
    forgetErased();
    reloadCameras();
  };
  if (result) return <Erased result={result} />;
  if (!preview) return <Pending trouble={loaded.trouble} />;
  const cancel = (
    <button type="button" onClick={closeDialog}>
      {t("Cancel")}
    </button>
  );
  return (
    <div class="form erase">
      <ErasedTime {...preview} footage={preview.footage_seconds ? formatDuration(1000 * preview.footage_seconds) : t("none")} />
      {preview.cases.length ? (
        <BlockingCases cases={preview.cases} />
      ) : (
        <Form submit={t("Erase for good")} onSubmit={erase} beside={!status && cancel}>
          <p>{t("All that this camera has of this time goes: footage, pictures, texts and messages. Nobody can undo it.")}</p>
          <small>{t("Video goes up to its next key frame, so the gap can be some seconds longer.")}</small>
          <OutOfReach places={preview.unreachable} />
          <Field name="reason" label={t("Reason")} hint={t("It stays in the audit log, so name no person.")} autocomplete="off" required />
          {status && <FileProgress status={status} />}
        </Form>
      )}
    </div>
  );
}

const BlockingCases = ({ cases }: Pick<ErasurePreview, "cases">) => (
  <div>
    <Trouble text={t("These cases hold this time. Delete them first, or choose another time.")} />
    <ul class="erase-list">
      {cases.map(({ id, name }) => (
        <li key={id}>
          <a class="link" href={`#/saved/${id}`}>
            {name}
          </a>
        </li>
      ))}
    </ul>
  </div>
);

const Erased = ({ result }: { result: ErasureResult }) => (
  <div class="form" role="status">
    <b>{result.pending.length ? t("Erased, but not yet everywhere.") : t("Erased.")}</b>
    <ErasureReport result={result} />
    <div class="bar">
      <button class="main" onClick={closeDialog}>
        {t("Done")}
      </button>
    </div>
  </div>
);
