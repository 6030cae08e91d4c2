// In plain words: what became of a box, a picture or a window.
import { Footage } from "../../api";
import { humanise } from "../../format";
import { t } from "../../i18n";
import { explainMoment, isInside } from "../timeline/footage";
import { AnalysedWindow, Picture } from "./useAnalysisDetails";

const AFTER_GAP_MS = 1000;
const QUEUE_MS = 3_900_000; // older footage no longer waits for analysis

/** A test compares these two tables with the server's `Verdict` and `SkipReason`. */
const VERDICTS: Record<string, string> = {
  event: t("It has an event."),
  parked: t("It stands still, and has an event already."),
  doubtful: t("Not sure enough yet. An event opens if further pictures confirm it."),
  low_score: t("The score is too low to open an event."),
  scenery: t("This place looks as it always does, so it counts as scenery."),
  duplicate: t("Another box shows the same object."),
  class_off: t("This class is switched off for the camera."),
  filtered: t("It has not reached the camera's least score or size for its class."),
  ignored_area: t("It is in an area that detection ignores."),
  removed: t("It had an event, which was dismissed or withdrawn later."),
  dismissed: t("Somebody has dismissed this as a false detection."),
};
const SKIP_REASONS: Record<string, string> = {
  quiet: t("Not looked at: the video stream showed no sign of motion."),
  camera: t("Not looked at: the camera's own detector was in charge."),
  overload: t("Not looked at: the machine was too busy."),
  too_old: t("Not looked at: the footage reached analysis too late."),
  codec: t("Not looked at: the video format cannot be read."),
  unreadable: t("Not looked at: the footage could not be decoded."),
  away: t("Not looked at: the machine with the footage or the database did not answer."),
  failed: t("The analysis of this moment failed."),
  refused: t("The database refused the result of this moment."),
};

export const hasEvent = ({ verdict }: { verdict: string }): boolean => ["event", "parked"].includes(verdict);

/** A region of a later release may have further verdicts. */
export const explainVerdict = (verdict: string): string => VERDICTS[verdict] ?? humanise(verdict);

export const formatScore = (score: number): string => `${Math.round(100 * score)} %`;

export function explainPicture({ motion, boxes, detector_ran }: Picture): string {
  if (boxes.some(hasEvent)) return t("This picture belongs to an event.");
  if (boxes.length) return t("Something was found, but it has no event from this picture.");
  if (!motion.length) return detector_ran ? t("No motion, and the detector found no object.") : t("No motion.");
  return detector_ran
    ? t("Something moved, but the detector found no object.")
    : t("Something moved, but the detector did not run on this picture.");
}

/** The player shows a moment in a gap as the first picture after it. */
export function explainGapBefore(at: number, footage?: Footage): string {
  const before = at - AFTER_GAP_MS;
  if (!footage?.gaps.some((gap) => isInside(gap, before) && !isInside(gap, at))) return "";
  return `${t("No footage before this moment")} (${explainMoment(footage, before)}).`;
}

/** For a moment without a picture. */
export function explainWindow(window: AnalysedWindow | undefined, at: number, footage?: Footage): string {
  if (window?.outcome === "analysed") return t("This moment was analysed, but its details are not kept.");
  if (window) return SKIP_REASONS[window.outcome] ?? humanise(window.outcome);
  if (footage?.gaps.some((gap) => isInside(gap, at)))
    return `${t("No footage of this moment")} (${explainMoment(footage, at)}).`;
  return at > Date.now() - QUEUE_MS ? t("Not analysed yet.") : t("This moment was not analysed.");
}
