// The import of this tab: uploads, then operations. It goes on while its dialog is closed.
import { useLayoutEffect, useState } from "preact/hooks";
import { ApiError, api, iso, upload } from "../api";
import { formatBytes } from "../format";
import { t } from "../i18n";
import { FootageImport, UploadLimits, VideoUpload } from "../operations";
import { patiently, runOperation } from "../operations/runOperation";
import { VideoFile, isWanted } from "./videoFiles";
import { waitingText } from "./waiting";

const ATTEMPTS = 4;

/** `start` is null until the user has told it. */
export type Uploaded = { video: VideoUpload; start: number | null; modified: number };
export type StartChoice = { origin: string; reading: string; start: number };
export type Target = { id: string; name?: string; same_camera?: boolean };
type Batch = { target: Target; files: Uploaded[] };

const sum = (values: number[]): number => values.reduce((all, each) => all + each, 0);
export const lengthOf = (files: Uploaded[]): number => 1000 * sum(files.map(({ video }) => video.duration_s));

/** A file is written until its video ends, but a copy has a later date. So that date is only offered. */
export function startChoices(file: Uploaded): StartChoice[] {
  const found = file.video.start_candidates.map(({ origin, reading, start }) => ({ origin, reading, start: Date.parse(start) }));
  return found.length ? found : [{ origin: "file", reading: "", start: 1000 * Math.floor((file.modified - lengthOf([file])) / 1000) }];
}

const readLike = (file: Uploaded, { origin, reading }: StartChoice): StartChoice | undefined =>
  startChoices(file).find((each) => each.origin === origin && each.reading === reading);

/** One camera each, in order of time. Files that name their camera keep it; `returning` are removed ones that continue. */
function divide(job: ImportJob, chosen: Target, returning: string[], size: number): Batch[] {
  const byCamera = new Map<string, Batch[]>();
  for (const file of [...job.files].sort((a, b) => a.start! - b.start!)) {
    const id = job.cameraOf(file);
    const target = id ? { id, same_camera: returning.includes(id) } : chosen;
    const batches = byCamera.get(target.id) ?? [];
    if ((batches.at(-1)?.files.length ?? size) >= size) batches.push({ target, files: [] });
    batches.at(-1)!.files.push(file);
    byCamera.set(target.id, batches);
  }
  return [...byCamera.values()].flat();
}

function checkSize({ path, file: { size } }: VideoFile, { max_bytes, free_bytes }: UploadLimits): void {
  if (size > max_bytes)
    throw new Error(t("{0} has {1}, and the limit is {2}. Cut it into parts.", path, formatBytes(size), formatBytes(max_bytes)));
  if (size > free_bytes)
    throw new Error(t("{0} has {1}, and the disk has room for {2}. Free some space.", path, formatBytes(size), formatBytes(free_bytes)));
}

export class ImportJob {
  step: "choosing" | "uploading" | "importing" | "done" = "choosing";
  progress = 0;
  waiting: VideoFile[] = []; // the first one is on its way
  files: Uploaded[] = []; // until an operation has taken them
  refusals: string[] = [];
  results: FootageImport[] = [];
  waits = ""; // why the progress stands still
  mayJoinCameras = false; // the paths tell of several cameras, other than by Frigate's folders
  private joinsCameras = false;
  private batchSize = 1;
  private operation = "";
  private readonly stop = new AbortController();

  /** Whether closing the tab would lose something. */
  get needsPage(): boolean {
    return this.waiting.length + this.files.length > 0;
  }

  async add(found: VideoFile[]): Promise<void> {
    const videos = found.filter(isWanted).sort((a, b) => a.path.localeCompare(b.path, "en", { numeric: true }));
    if (!videos.length) this.refusals.push(t("This folder has no video files."));
    else if (videos.length < found.length) this.refusals.push(t("Other files than videos, left out: {0}", found.length - videos.length));
    this.waiting = this.waiting.concat(videos);
    if (this.step === "uploading") return;
    this.show("uploading", 0);
    for (let sent = 0; this.waiting.length; ) {
      const next = this.waiting[0]!;
      const total = sent + sum(this.waiting.map(({ file }) => file.size));
      await this.send(next, (bytes) => this.show("uploading", (sent + bytes) / (total || 1)));
      sent += next.file.size;
      this.waiting.shift();
    }
    const suggested = new Set(this.files.map(({ video }) => video.suggested_camera));
    this.mayJoinCameras = suggested.size > 1 && !this.files.some(({ video }) => video.camera);
    this.show("choosing", 0);
  }

  private async send({ path, file }: VideoFile, onSent: (bytes: number) => void): Promise<void> {
    onSent(0);
    try {
      // Browsers do not show a refusal that comes while they still send.
      const limits = await patiently(() => api("get_upload_limits", {}), ATTEMPTS);
      this.batchSize = limits.max_files;
      checkSize({ path, file }, limits);
      const video = await patiently(() => upload("upload_video", { name: path }, file, onSent, this.stop.signal), ATTEMPTS);
      this.files.push({ video, start: video.start ? Date.parse(video.start) : null, modified: file.lastModified });
    } catch (error) {
      const { message } = error as Error;
      this.refusals.push(message.includes(file.name) ? message : `${path}: ${message}`);
    }
  }

  setStart(file: Uploaded, start: number | null): void {
    file.start = start;
    redraw();
  }

  /** One answer holds for all files with that doubt. */
  chooseStart(choice: StartChoice): void {
    for (const file of this.files) if (!file.video.start) file.start = readLike(file, choice)?.start ?? file.start;
    redraw();
  }

  /** Places the files without a start by a typed one. They keep their distances, or else follow each other. */
  placeOthers(typed: Uploaded): void {
    const distance = ({ start }: StartChoice) => Math.abs(start - typed.start!);
    const nearest = startChoices(typed).sort((a, b) => distance(a) - distance(b))[0]!;
    const ends = new Map([[this.cameraOf(typed), typed.start! + lengthOf([typed])]]);
    for (const file of this.openLike(typed)) {
      const own = readLike(file, nearest) ?? startChoices(file)[0]!;
      file.start = own.origin === "file" ? (ends.get(this.cameraOf(file)) ?? typed.start!) : own.start + typed.start! - nearest.start;
      ends.set(this.cameraOf(file), file.start + lengthOf([file]));
    }
    redraw();
  }

  openLike({ video }: Uploaded): Uploaded[] {
    return this.files.filter((each) => each.start === null && !each.video.start_candidates.length === !video.start_candidates.length);
  }

  /** Empty: the camera that the user chooses. */
  cameraOf({ video }: Uploaded): string {
    return video.camera || (this.mayJoinCameras && !this.joinsCameras && video.suggested_camera) || "";
  }

  joinCameras(joins: boolean): void {
    this.joinsCameras = joins;
    redraw();
  }

  /** The server deletes an unused upload after a day, also if these calls fail. */
  async leaveOut(files: Uploaded[]): Promise<void> {
    this.forget(files);
    for (const { video } of files) await patiently(() => api("delete_upload", { id: video.id }), ATTEMPTS).catch(() => undefined);
  }

  /** Files whose call the server refuses stay in the list, and that refusal is thrown. */
  async store(chosen: Target, returning: string[]): Promise<void> {
    const total = lengthOf(this.files) || 1;
    this.show("importing", 0);
    try {
      for (const batch of divide(this, chosen, returning, this.batchSize))
        if (!this.stop.signal.aborted) await this.storeBatch(batch, lengthOf(batch.files) / total);
    } finally {
      this.show(this.results.length && !this.files.length ? "done" : "choosing", 0);
    }
  }

  private async storeBatch({ target, files }: Batch, share: number): Promise<void> {
    const before = this.progress;
    // The server's own time is finer than the page's milliseconds.
    const named = files.map(({ video, start }) => ({
      upload: video.id,
      start: start === Date.parse(video.start ?? "") ? undefined : iso(start!),
    }));
    try {
      const result = await runOperation("import_footage", { same_camera: false, ...target, files: named }, (progress, status) => {
        const { id } = status;
        this.waits = waitingText(status);
        if (!this.operation && this.stop.signal.aborted) void api("cancel_operation", { id });
        this.operation = id;
        this.forget(files);
        this.show("importing", before + share * progress);
      });
      this.results.push(result as FootageImport);
    } catch (error) {
      if (!this.operation) throw error;
      this.refusals.push((error as Error).message);
    }
    this.operation = this.waits = "";
    this.forget(files);
    this.show("importing", before + share);
  }

  async cancel(): Promise<void> {
    if (this.operation)
      await api("cancel_operation", { id: this.operation }).catch((error: ApiError) => {
        if (error.status !== 409) throw error; // else it has just ended
      });
    this.stop.abort();
    this.waiting = [];
    void this.leaveOut(this.files);
    endJob();
  }

  private forget(files: Uploaded[]): void {
    const gone = new Set(files);
    this.files = this.files.filter((each) => !gone.has(each));
    redraw();
  }

  private show(step: ImportJob["step"], progress: number): void {
    Object.assign(this, { step, progress });
    redraw();
  }
}

let job = new ImportJob();
const changes = new EventTarget();
const redraw = (): void => void changes.dispatchEvent(new Event("change"));

export const currentJob = (): ImportJob => job;

export function endJob(): void {
  job = new ImportJob();
  redraw();
}

/** Draws the component again after each change. */
export function useImportJob(): ImportJob {
  const [, setDrawn] = useState({});
  useLayoutEffect(() => {
    const update = () => setDrawn({});
    changes.addEventListener("change", update);
    return () => changes.removeEventListener("change", update);
  }, []);
  return job;
}
