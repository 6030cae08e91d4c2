// The durations of retention, between the API's texts, fields and words.
import { RetentionDurations } from "../../operations";
import { keepOf } from "../CameraFields";
import { language, t } from "../../i18n";

export const DURATIONS = ["keep", "keep_events", "keep_key_frames", "before_event", "after_event"] as const;
export type DurationName = (typeof DURATIONS)[number];
/** The longest retention, which promises no age. */
export const FOR_EVER_DAYS = 36_525;
const UNITS_A_DAY: Record<string, number> = { d: 1, h: 24, m: 1440, s: 86_400, ms: 86_400_000 };

export const daysOf = (duration?: string | null): number =>
  [...(duration ?? "").matchAll(/([\d.]+)(ms|[dhms])/g)].reduce(
    (sum, [, count, unit]) => sum + Number(count) / UNITS_A_DAY[unit!]!,
    0,
  );

export function formatDays(days: number): string {
  const [unit, count] =
    days >= 2 ? ["day", days] : days >= 2 / 24 ? ["hour", days * 24] : ["minute", days * 1440];
  const digits = count < 10 ? 1 : 0;
  const options = { style: "unit", unit, unitDisplay: "long", maximumFractionDigits: digits } as const;
  return count.toLocaleString(language, options);
}

/** A duration of the API; whole days are spelt out. */
export function inWords(duration: string): string {
  if (daysOf(duration) >= FOR_EVER_DAYS) return t("As long as it fits");
  return /^\d+d$/.test(duration)
    ? parseInt(duration).toLocaleString(language, { style: "unit", unit: "day", unitDisplay: "long" })
    : duration;
}

export function describeRule(rule: RetentionDurations): string {
  const isSet = (duration?: string | null): duration is string => !!duration && duration !== "0s";
  const { keep, keep_events, keep_key_frames, before_event, after_event } = rule;
  return [
    t("Everything: {0}", inWords(keep ?? "")),
    isSet(keep_events) &&
      t("Events: {0} ({1} before, {2} after)", inWords(keep_events), before_event, after_event),
    isSet(keep_key_frames) && t("Key frames: {0}", inWords(keep_key_frames)),
  ]
    .filter(Boolean)
    .join(" · ");
}

/** In a field, a number alone means days, and seconds around an event. */
export const fromField = (name: DurationName, text: string): string | null =>
  name.startsWith("keep") ? keepOf(text) : text.trim().replace(/\d$/, "$&s") || null;

export const toField = (name: DurationName, duration?: string | null): string =>
  duration === "0s" ? "0" : (duration ?? "").replace(name.startsWith("keep") ? /^(\d+)d$/ : /^(\d+)s$/, "$1");

export const FIELD_TEXTS: Record<DurationName, { label: string; hint?: string }> = {
  keep: {
    label: t("Days to keep everything"),
    hint: t("Older footage is deleted, and undo does not bring it back."),
  },
  keep_events: { label: t("Days to keep events"), hint: t("0: no longer than everything else") },
  keep_key_frames: {
    label: t("Days to keep key frames"),
    hint: t("One picture every few seconds, without sound"),
  },
  before_event: { label: t("Seconds before an event") },
  after_event: { label: t("Seconds after an event") },
};
