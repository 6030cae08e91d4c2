// Problems in plain words, and where each is repaired.
import { SessionOut } from "../operations";
import { formatDate, formatDay, formatMinute, formatWhen, humanise, zoneName } from "../format";
import { isOperator, ownsInstallation } from "../session";
import { language, t } from "../i18n";
import WORDS from "./problemWords.json"; // generated from core/problem_kinds.py

/** Title, advice, and the page of the repair. Without one, that is in the settings of the camera. */
const KINDS: Record<string, string[]> = WORDS[language].kinds;
const CAUSES: Record<string, string> = WORDS[language].causes;
/** The most harmful first. */
export const PROBLEM_KINDS = Object.keys(KINDS);
const MEASURED = ["wrong_clock", "low_frame_rate", "low_bit_rate"];

export type Fault = { kind: string; cause?: string; detail: string; since: string | null };

export const titleOf = (kind: string): string => KINDS[kind]?.[0] ?? humanise(kind);
export const rankOf = (kind: string): number => (kind in KINDS ? PROBLEM_KINDS.indexOf(kind) : PROBLEM_KINDS.length);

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
  const page = KINDS[kind]?.[2] ?? (camera && `settings/cameras?camera=${camera}`);
  const hasMachines = session.role === "admin" && !session.user && ownsInstallation(session);
  if (page === "settings/store" && !session.manages_installation) return "#/settings/storage";
  return page === "settings/machines" && !hasMachines ? "" : page && `#/${page}`;
}
