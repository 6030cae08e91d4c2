// How a camera is, from the status that the page holds of it.
import { Camera } from "../api";
import { Fault, rankOf, sinceText, titleOf } from "../health/problemText";
import { t } from "../i18n";

const NOT_STORED = "footage is in memory only"; // how the recorder's reason begins
const STARTING_MS = 30_000;

/** It is recorded at another place. */
export const isAtSite = (camera: Camera): boolean => camera.status.state === "at_site";

/** Its site lets this server ask for nothing, and only sends a picture now and then. */
export const hasOnlyStills = (camera: Camera): boolean => isAtSite(camera) && !camera.site;

export const isRecording = (camera: Camera): boolean =>
  camera.status.state === "recording" || isAtSite(camera);

export const isOff = (camera: Camera): boolean => camera.status.state === "off";

/** It has no address, only footage from files. */
export const isImported = (camera?: Camera): boolean => camera?.has_address === false;

/** Its first connection is still to come. */
function isStarting({ status, created }: Camera): boolean {
  const since = status.since ? status.cause === "not_connected" && status.since : created;
  return !!since && Date.now() - Date.parse(since) < STARTING_MS;
}

/** What is wrong with it, the most harmful first. The server's `get_health` judges in the same way. */
export function faultsOf(camera: Camera): Fault[] {
  const { state, since, reason, faults = [], sub_stream_problem } = camera.status;
  if (!isRecording(camera)) {
    const cause = ["unknown", "site_away"].includes(state) ? state : camera.status.cause;
    return isOff(camera) || isImported(camera) || isStarting(camera) ? [] : [{ kind: "offline", cause, detail: reason, since }];
  }
  const found: Fault[] = faults
    .filter((each) => each.class !== "offline") // it ends only some time after the camera is back
    .map((each) => ({ kind: each.class, detail: each.text, since: each.start }));
  const kind = reason?.startsWith(NOT_STORED) ? "not_stored" : "bad_video";
  if (reason) found.push({ kind, detail: reason, since: null });
  if (sub_stream_problem) found.push({ kind: "no_sub_stream", detail: sub_stream_problem, since: null });
  return found.sort((a, b) => rankOf(a.kind) - rankOf(b.kind));
}

export const hasFault = (camera: Camera): boolean => faultsOf(camera).length > 0;

/** `Offline since 14:02`. */
export const faultText = ({ kind, since }: Fault): string =>
  `${titleOf(kind)} ${sinceText(since, true)}`.trim();

/** For a camera without fault and without video. */
export const idleText = (camera: Camera): string =>
  isImported(camera) ? t("Imported footage") : isOff(camera) ? t("Switched off") : t("Connecting…");

export function faultsFirst(cameras: Camera[]): Camera[] {
  const ranks = new Map(cameras.map((each) => [each, rankOf(faultsOf(each)[0]?.kind ?? "")]));
  return [...cameras].sort((a, b) => ranks.get(a)! - ranks.get(b)!);
}

/** A frozen camera records, but is not fine. */
export function summaryOf(all: Camera[]): string {
  const cameras = all.filter((each) => !isImported(each));
  if (all.length && !cameras.length) return t("Imported footage");
  const recording = cameras.filter(isRecording);
  const fine = recording.filter((each) => !hasFault(each)).length;
  return fine < recording.length
    ? t("{0} of {1} cameras are fine", fine, cameras.length)
    : t("{0} of {1} cameras recording", fine, cameras.length);
}

/** Whether name, id, group, label, state or fault contain the typed text. */
export function matches(camera: Camera, typed: string): boolean {
  const { id, name, groups, labels, status } = camera;
  const faults = faultsOf(camera).flatMap(({ kind }) => [kind, titleOf(kind)]);
  const wanted = typed.trim().toLowerCase();
  return [id, name, ...groups, ...labels, status.state, ...faults].some((text) =>
    text.toLowerCase().includes(wanted),
  );
}
