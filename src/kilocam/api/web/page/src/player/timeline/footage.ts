// Recorded ranges and gaps of the player's cameras, and the causes of gaps in words.
import { Footage, Gap, Span, api } from "../../api";
import { humanise } from "../../format";
import { t } from "../../i18n";
import { PeriodLoad, renewalMs, usePeriodLoad } from "./usePeriodLoad";
import { ShownPeriod } from "./useShownPeriod";

const CAUSES: Record<string, string> = {
  not_connected: t("not connected"),
  refused: t("connection refused"),
  timed_out: t("timed out"),
  unauthorized: t("wrong password"),
  not_found: t("stream not found"),
  protocol_error: t("protocol error"),
  ended_by_camera: t("ended by the camera"),
  silent: t("camera sent nothing"),
  stalled: t("video stalled"),
  recorder_stopped: t("recorder stopped"),
  recorder_died: t("recorder crashed"),
  recorder_frozen: t("recorder frozen"),
  disk_full: t("disk full"),
  disk_failed: t("disk failed"),
  disk_slow: t("disk too slow"),
  damaged: t("footage damaged"),
  camera_removed: t("camera removed"),
  erased: t("erased"),
};

export const causeOf = ({ cause }: Gap): string => CAUSES[cause] ?? humanise(cause);

/** Deleted by retention, as planned. */
export const isExpired = (gap: Gap): boolean => gap.cause === "expired";
export const isErased = (gap: Gap): boolean => gap.cause === "erased";
/** Before a camera was added, nothing is missing that anybody could expect. */
export const isFault = (gap: Gap): boolean => gap.cause !== "unknown" && !isExpired(gap) && !isErased(gap);

export const isInside = (span: Span, time: number): boolean =>
  Date.parse(span.start) <= time && time < Date.parse(span.end);

/** Why a moment has no ordinary footage; empty if it has. */
export function explainMoment(found: Footage, at: number): string {
  const holds = (span: Span) => isInside(span, at);
  if (found.key_frames_only.some(holds)) return t("only key frames are kept");
  if (found.away.some(holds)) return t("away");
  if (found.at_site.some(holds)) return t("recorded at the site");
  const gap = found.gaps.find(holds);
  if (!gap) return "";
  if (isExpired(gap)) return t("only events are kept");
  if (isErased(gap)) return causeOf(gap);
  return t("nothing recorded") + (isFault(gap) ? `: ${causeOf(gap)}` : "");
}

export const useFootage = (ids: string[], shown: ShownPeriod): PeriodLoad<Footage[]> =>
  usePeriodLoad(ids.join(), shown, renewalMs(shown), (range) =>
    Promise.all(ids.map((id) => api("get_footage", { id, ...range }))),
  );
