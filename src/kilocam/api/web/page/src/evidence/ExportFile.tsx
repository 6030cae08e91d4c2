// Lets the server make a long file, and shows the progress of that and of saving.
import { Download } from "lucide-preact";
import { useEffect, useState } from "preact/hooks";
import { ApiError, api, urlOf } from "../api";
import { withBase } from "../basePath";
import { t } from "../i18n";
import { OperationStatus, Operations } from "../operations";
import { runOperation } from "../operations/runOperation";
import { attempt, closeDialog, openDialog } from "../ui/Dialog";
import { Trouble } from "../ui/Form";
import { IconButton } from "../ui/IconButton";

/** A direct download would get the same answer, such as "no footage". It only helps where the file cannot be stored. */
const REFUSALS = [400, 403, 404, 410, 415, 422];

type Name = "get_clip" | "get_timelapse" | "export_case";
type Wanted<N extends Name> = { name: N; given: Operations[N][0] };

export const exportFile = <N extends Name>(title: string, name: N, given: Operations[N][0]): void =>
  openDialog(title, <ExportFile name={name} given={given} />);

/** A handler that cancels the operation, if there is one. */
export const cancelling = (status: OperationStatus | undefined, then: () => void) =>
  attempt(async () => {
    if (status) await api("cancel_operation", { id: status.id });
    then();
  });

export const FileProgress = ({ status }: { status?: OperationStatus }) => (
  <div class="file-progress">
    <progress value={status?.progress ?? 0} aria-label={t("Progress")} />
    <small>{t("You can leave this page. The result appears in Operations.")}</small>
    <Trouble text={String(status?.problem?.detail ?? "")} />
  </div>
);

function ExportFile<N extends Name>({ name, given }: Wanted<N>) {
  const [status, setStatus] = useState<OperationStatus>();
  const [end, setEnd] = useState<{ url?: string; trouble: string; isRefused?: boolean }>();
  useEffect(() => {
    runOperation(name, given, (_, now) => setStatus(now)).then(
      ({ url, left_out }) => setEnd({ url: String(url), trouble: String(left_out) }),
      ({ message, status }: ApiError) => setEnd({ trouble: message, isRefused: REFUSALS.includes(status) }),
    );
  }, []);
  return (
    <div class="form file-progress" aria-live="polite">
      {end ? <Trouble text={end.trouble} /> : <FileProgress status={status} />}
      {end?.url && name === "get_timelapse" && <video src={withBase(end.url)} controls autoplay muted playsInline />}
      {end?.url && <p>{t("The file is ready. It stays in Operations for a day.")}</p>}
      <div class="bar">
        {end?.isRefused ? (
          <button onClick={closeDialog}>{t("Close")}</button>
        ) : end ? (
          <IconButton
            class="main"
            icon={Download}
            label={end.url ? t("Download") : t("Download directly")}
            href={end.url ? withBase(end.url) : urlOf(name, given)}
            download
            showLabel
          />
        ) : (
          <button disabled={!status} onClick={cancelling(status, closeDialog)}>
            {t("Cancel")}
          </button>
        )}
      </div>
    </div>
  );
}
