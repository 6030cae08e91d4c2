// The dialog of an import: choose files, check their times and their camera, watch the progress.
import { Film, FolderOpen, LucideIcon } from "lucide-preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { ApiError, Camera } from "../api";
import { slug } from "../format";
import { t } from "../i18n";
import { isImported } from "../live/cameraState";
import { useShared } from "../session";
import { SameCameraField, SameCamerasCheck, useRemovedCameras } from "../settings/SameCamera";
import { announce, attempt, closeDialog, openDialog, useFocusInDialog } from "../ui/Dialog";
import { Check, Field, Form, Values, cameraOptions } from "../ui/Form";
import { IconButton } from "../ui/IconButton";
import { FileTimes, startField } from "./FileTimes";
import { ImportJob, Target, currentJob, endJob, useImportJob } from "./importJob";
import { Lines, showImported } from "./ImportReport";
import { chosenFiles, suggestName } from "./videoFiles";
import "./importing.css";

export const openImport = (): void => openDialog(t("Import videos"), <ImportDialog />);

export function ImportButton() {
  if (useShared().session.role !== "admin") return null;
  return <IconButton icon={Film} label={t("Import videos")} onClick={openImport} showLabel />;
}

type Given = { job: ImportJob };

function ImportDialog() {
  const job = useImportJob();
  const { step, files } = job;
  const { reloadCameras } = useShared();
  useFocusInDialog([step, files.length]);
  useEffect(() => {
    if (step !== "done") return;
    reloadCameras();
    closeDialog();
    showImported(job);
    endJob();
  }, [step]);
  // Refusals that the user has seen do not greet the next import.
  useEffect(() => () => void (currentJob().step === "choosing" && !currentJob().needsPage && endJob()), []);
  return (
    <div class="form import">
      <Lines lines={job.refusals} class="trouble" role="alert" />
      {step !== "choosing" && <ImportProgress job={job} />}
      {step === "choosing" && !files.length && <FileChoice job={job} />}
      {!!files.length && step !== "uploading" && (
        <div hidden={step !== "choosing"}>
          <ImportForm job={job} />
        </div>
      )}
    </div>
  );
}

const FileChoice = ({ job }: Given) => (
  <>
    <p>{t("Kilocam stores and analyses videos that you already have: single files, a camera's SD card, or a folder of several cameras.")}</p>
    <div class="bar">
      <Chooser job={job} icon={Film} label={t("Choose files")} />
      <Chooser job={job} icon={FolderOpen} label={t("Choose a folder")} isFolder />
    </div>
    <small>{t("You can also drop them anywhere on the page.")}</small>
  </>
);

function Chooser({ job, isFolder, ...button }: Given & { icon: LucideIcon; label: string; isFolder?: boolean }) {
  const input = useRef<HTMLInputElement>(null);
  const take = () => void job.add(chosenFiles(input.current!.files!));
  return (
    <>
      <IconButton {...button} class={isFolder ? "" : "main"} onClick={() => input.current!.click()} showLabel />
      <input ref={input} type="file" multiple hidden onChange={take} {...(isFolder && { webkitdirectory: true })} />
    </>
  );
}

function CancelButton({ job }: Given) {
  const cancel = async () => {
    const hasBegun = job.step === "importing";
    await job.cancel();
    if (hasBegun) announce(t("Cancelled. Footage that is stored already stays."));
    else closeDialog();
  };
  return (
    <button type="button" onClick={attempt(cancel)}>
      {t("Cancel")}
    </button>
  );
}

function ImportProgress({ job }: Given) {
  const { step, progress, files, waiting } = job;
  const label =
    step === "uploading" ? t("Uploading file {0} of {1}", files.length + 1, files.length + waiting.length) : job.waits || t("Storing and analysing");
  return (
    <>
      <div class="file-progress">
        <p class="bar">
          <b class="spread">{label}</b> {Math.floor(100 * progress)} %
        </p>
        <progress value={progress} aria-label={label} />
        <small>{waiting[0]?.path}</small>
      </div>
      <small>{job.needsPage ? t("Keep this tab open.") : t("You can leave this page. The result appears in Operations.")}</small>
      <div class="bar">
        <CancelButton job={job} />
      </div>
    </>
  );
}

function newCamera(name: string, cameras: Camera[]): Target {
  const stem = (slug(name).match(/[a-z\d]+/g)?.join("-") ?? "video").slice(0, 40);
  let id = stem;
  for (let n = 2; cameras.some((each) => each.id === id); n++) id = `${stem}-${n}`;
  return { id, name };
}

function ImportForm({ job }: Given) {
  const { cameras } = useShared();
  const unplaced = job.files.find((file) => !job.cameraOf(file));
  const [name] = useState(suggestName((unplaced ?? job.files[0])?.video.name ?? "") || t("Imported footage"));
  const [id, setId] = useState(cameras.find((each) => isImported(each) && each.name === name)?.id ?? "");
  const removed = useRemovedCameras("");
  const [returningId, setReturningId] = useState("");
  const [areSame, setAreSame] = useState(false);
  const named = new Set(job.files.map((file) => job.cameraOf(file)));
  const namedRemoved = removed.map((each) => each.id).filter((each) => named.has(each));
  const store = async ({ text }: Values) => {
    const open = job.files.find(({ start }) => start === null);
    if (open) throw ApiError.at(startField(open), t("Tell when {0} begins.", open.video.name));
    const added = returningId ? { id: returningId, same_camera: true } : newCamera(text("name").trim() || name, cameras);
    await job.store(id ? { id } : added, areSame ? namedRemoved : []);
  };
  const own = cameras.filter(({ url, site }) => !site && !url?.startsWith("site:"));
  return (
    <Form submit={t("Import")} onSubmit={store} beside={<CancelButton job={job} />}>
      <FileTimes job={job} />
      {job.mayJoinCameras && <Check name="joins" label={t("All files are from one camera")} onValue={(joins) => job.joinCameras(joins)} />}
      {unplaced && !!own.length && (
        <Field
          name="id"
          label={t("Camera")}
          options={[["", t("A new camera")], ...cameraOptions(own)]}
          initial={id}
          hint={id && t("Footage that it has already stays as it is.")}
          onValue={setId}
        />
      )}
      {unplaced && !id && <SameCameraField removed={removed} n={0} initial={returningId} onValue={setReturningId} />}
      {unplaced && !id && !returningId && <Field name="name" label={t("Name of the new camera")} initial={name} required />}
      <SameCamerasCheck ids={namedRemoved} initial={areSame} onValue={setAreSame} />
      <small>{t("The camera's days to keep footage count from today.")}</small>
    </Form>
  );
}
