// Takes videos that are dropped anywhere, and leads back to an import whose dialog was closed.
import { Film } from "lucide-preact";
import { useEffect, useState } from "preact/hooks";
import { hasFiles } from "../events/ImageSearch";
import { t } from "../i18n";
import { useShared } from "../session";
import { announce, attempt } from "../ui/Dialog";
import { importFrigate, isFrigateFile } from "../settings/cameras/ImportFrigate";
import { openImport } from "./ImportDialog";
import { currentJob, endJob, useImportJob } from "./importJob";
import { droppedFiles } from "./videoFiles";

const LEFT_MS = 700; // HTML repeats `dragover` at least every 550 ms

/** Pictures are for the search. Folders and some videos have no type. */
const hasVideos = (data: DataTransfer | null): data is DataTransfer =>
  hasFiles(data) && [...data.items].some(({ kind, type }) => kind === "file" && !type.startsWith("image/"));

async function take(data: DataTransfer): Promise<void> {
  if (data.files.length === 1 && isFrigateFile(data.files[0]!)) return importFrigate(data.files[0]);
  const files = await droppedFiles(data);
  if (currentJob().step === "importing") return announce(t("An import is running. Drop these files when it has ended."));
  if (currentJob().step === "done") endJob();
  openImport();
  await currentJob().add(files);
}

export function VideoDrop() {
  const mayImport = useShared().session.role === "admin";
  const { step, needsPage, refusals, progress, waits } = useImportJob();
  const [isOver, setOver] = useState(false);
  useEffect(() => {
    let timer = 0;
    const dragged = (event: DragEvent) => {
      const { dataTransfer: data, target, type } = event;
      if (!hasVideos(data)) return;
      event.stopImmediatePropagation();
      if (target instanceof HTMLInputElement && target.type === "file") return;
      event.preventDefault();
      clearTimeout(timer);
      setOver(type === "dragover" && mayImport);
      if (type === "dragover") timer = window.setTimeout(() => setOver(false), LEFT_MS);
      else if (mayImport) attempt(() => take(data))();
      else announce(t("Only administrators can import videos."));
    };
    const listening = new AbortController();
    const options = { capture: true, signal: listening.signal };
    addEventListener("dragover", dragged, options);
    addEventListener("drop", dragged, options);
    addEventListener("beforeunload", (event) => currentJob().needsPage && event.preventDefault(), options);
    return () => listening.abort();
  }, [mayImport]);
  const state = { choosing: needsPage ? t("Waiting") : t("Failed"), done: t("Done") }[step as string];
  return (
    <>
      {isOver && (
        <div class="video-drop">
          <Film aria-hidden="true" /> {t("Drop videos or a folder to import them")}
        </div>
      )}
      {(step !== "choosing" || needsPage || !!refusals.length) && (
        <aside class="banner import-banner" aria-label={t("Import videos")}>
          {t("Import videos")}: {state ?? (waits || `${Math.floor(100 * progress)} %`)} <button onClick={openImport}>{t("Show it")}</button>
        </aside>
      )}
    </>
  );
}
