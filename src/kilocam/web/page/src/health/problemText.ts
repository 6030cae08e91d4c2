// Problems in plain words, and where each is repaired.
import { SessionOut } from "../operations";
import { formatDate, formatDay, formatMinute, formatWhen, humanise, zoneName } from "../format";
import { isOperator, ownsInstallation } from "../session";
import { t } from "../i18n";

type Words = [title: string, advice: string, repair?: string];
const [STORAGE, OUTPUTS, MACHINES, MODELS] = ["storage", "outputs", "machines", "models"].map(
  (part) => `#/settings/${part}`,
);
const CHECK_CAMERA = t("Check its settings and its network.");
const SEE_DETAILS = t("The details tell why. Kilocam keeps trying.");
const READ_LOG = t("The log on the server tells why.");

/** The most harmful first. Without an address, the repair is in the settings of the camera. */
const KINDS: Record<string, Words> = {
  database_away: [
    t("The database does not answer"),
    t("Recording and live video go on. Check the database and its disk."),
    MACHINES,
  ],
  shard_away: [
    t("A shard does not answer"),
    t("Its tenants are still recorded, but their events wait. Check its database server."),
  ],
  shard_problem: [t("A shard needs attention"), t("It takes no new tenants.")],
  not_stored: [t("Footage is not stored"), t("Check the disk: it is full, slow or broken."), STORAGE],
  machine_away: [t("A machine is away"), t("Check its power and its network."), MACHINES],
  site_silent: [t("A site does not answer"), t("Check its power and its network.")],
  site_problem: [t("A site needs attention"), t("Sign in there, and open Health.")],
  site_clock: [t("The clocks of a site and its central server differ"), t("Set a time server on both.")],
  link_down: [t("No link to the central server"), t("Recording goes on here. The details tell why.")],
  machine_clock: [t("The server's clock is wrong"), t("Set a time server on this machine.")],
  short_of_memory: [t("Too little memory"), t("Add memory, or switch off what the details name.")],
  process_down: [t("A process is not ready"), READ_LOG, MACHINES],
  process_restarting: [t("A process keeps crashing"), READ_LOG, MACHINES],
  disk_failing: [t("A disk does not work"), t("Check the disk: it is full, slow or broken."), STORAGE],
  frozen: [t("Frozen picture"), t("Restart the camera.")],
  covered: [t("Covered"), t("Check what is in front of its lens.")],
  black: [t("Black picture"), t("Check its lens and its night light, or restart it.")],
  offline: [t("Offline"), t("Check its power and its network.")],
  bad_video: [t("Faulty video"), CHECK_CAMERA],
  moved: [t("Camera moved"), t("Turn it back, or check its masks and zones.")],
  out_of_focus: [t("Out of focus"), t("Clean its lens, or focus it.")],
  footage_hidden: [t("A mount hides older footage"), t("The details tell how to get it back.")],
  short_of_space: [t("Too little disk space"), t("Footage will be deleted earlier than planned."), STORAGE],
  not_copied: [t("Footage is not copied"), t("Check the object store and the network to it."), STORAGE],
  not_analysed: [t("Footage is not analysed"), t("Events and messages are missing."), "#/system"],
  mostly_skipped: [t("Analysis skips most footage"), t("Events and messages are missing."), "#/system"],
  model_problem: [t("A model does not work"), t("Add the model again."), MODELS],
  endpoint_failing: [t("A language model does not answer"), SEE_DETAILS],
  restream_failing: [t("The restream does not work"), SEE_DETAILS],
  task_failing: [t("A background task keeps failing"), SEE_DETAILS],
  output_failing: [t("An output fails"), t("Check its receiver. Events wait until it works."), OUTPUTS],
  output_stopped: [t("An output does not run"), t("No machine sends its events."), OUTPUTS],
  machine_problem: [t("A machine needs attention"), "", MACHINES],
  not_thinned: [t("Old footage is not thinned"), "", STORAGE],
  model_not_added: [t("A model could not be added"), t("Add the model again."), MODELS],
  wrong_clock: [t("Wrong clock"), t("Set a time server in the camera.")],
  low_frame_rate: [t("Low frame rate"), CHECK_CAMERA],
  low_bit_rate: [t("Low bit rate"), CHECK_CAMERA],
  onvif_failing: [t("ONVIF does not work"), CHECK_CAMERA],
  no_sub_stream: [t("The sub stream fails"), CHECK_CAMERA],
};
const ORDER = Object.keys(KINDS);

const CAUSES: Record<string, string> = {
  refused: t("The camera refuses connections."),
  timed_out: t("The camera does not answer."),
  unauthorized: t("The user or the password is wrong."),
  not_found: t("There is no video at this address."),
  protocol_error: t("The camera answers with an error."),
  ended_by_camera: t("The camera ended the connection."),
  silent: t("The camera sends no video."),
  stalled: t("The camera sends no video."),
  site_away: t("Its site does not answer."),
  unknown: t("No recorder reports this camera."),
  overload: t("The processor is too busy, so events are missing."),
};
const MEASURED = ["wrong_clock", "low_frame_rate", "low_bit_rate"];

export type Fault = { kind: string; cause?: string; detail: string; since: string | null };

export const titleOf = (kind: string): string => KINDS[kind]?.[0] ?? humanise(kind);
export const rankOf = (kind: string): number => (kind in KINDS ? ORDER.indexOf(kind) : ORDER.length);

/** Why, or else what to do. Numbers appear only where they are the fault. */
export const adviceOf = ({ kind, cause = "", detail }: Fault): string =>
  (MEASURED.includes(kind) ? `${detail}. ` : "") + (CAUSES[cause] ?? KINDS[kind]?.[1] ?? "");

/** `since 14:02`, or `since Mon 28 Dec, 14:02`. `isShort` leaves out the time of an earlier day. */
export function sinceText(since: string | null, isShort = false): string {
  if (!since) return "";
  const time = Date.parse(since);
  const isToday = formatDay(time) === formatDay(Date.now());
  const earlier = isShort ? formatDate(time) : formatWhen(time);
  return t("since {0}", isToday ? `${formatMinute(time)} ${zoneName(time)}`.trim() : earlier);
}

/** The address of the repair; empty if this user cannot make it. */
export function repairOf(session: SessionOut, kind: string, camera: string): string {
  if (!isOperator(session) || session.live_only) return "";
  const address = KINDS[kind]?.[2] ?? (camera && `#/settings/cameras?camera=${camera}`);
  const hasMachines = session.role === "admin" && !session.user && ownsInstallation(session);
  return address === MACHINES && !hasMachines ? "" : address;
}
