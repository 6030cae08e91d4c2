// Hours of the day on some days of the week, as fields and in words.
import { ActiveHours } from "../operations";
import { Choices, Field, Option, Values, labelsOf } from "./Form";
import { describeClock } from "../format";
import { language, t } from "../i18n";

const DAYS = [0, 1, 2, 3, 4, 5, 6].map((day): Option => [
  String(day),
  new Date(2024, 0, 1 + day).toLocaleDateString(language, { weekday: "short" }), // from a Monday on
]);

export const readHours = ({ text, all }: Values): Required<ActiveHours> => ({
  start: text("start") || "00:00",
  end: text("end") || "00:00",
  days: all("days").map(Number),
});

type Given = { hours?: ActiveHours | null; zone: string; onValue?: (hours: ActiveHours) => void };

export function HoursFields({ hours, zone, onValue }: Given) {
  const clock = (name: "start" | "end", label: string) => (
    <Field
      {...{ name, label }}
      type="time"
      initial={hours?.[name]}
      hint={describeClock(zone)}
      onValue={(time) => onValue?.({ ...hours, [name]: time || "00:00" })}
    />
  );
  return (
    <>
      {clock("start", t("From"))}
      {clock("end", t("Until"))}
      <Choices
        name="days"
        label={t("Days")}
        options={DAYS}
        initial={hours?.days?.map(String) ?? DAYS.map(([day]) => day)}
        onValue={(days) => onValue?.({ ...hours, days: days.map(Number) })}
      />
    </>
  );
}

/** `Sat, Sun 20:00 to 08:00`; empty if that is always. */
export function describeHours(hours?: ActiveHours | null): string {
  const { start = "00:00", end = "00:00", days = [] } = hours ?? {};
  const isDaily = !days.length || new Set(days).size === DAYS.length;
  const times = [
    !isDaily && labelsOf([...days].sort().map(String), DAYS).join(", "),
    (start !== end || (!isDaily && start !== "00:00")) && t("{0} to {1}", start, end),
  ].filter(Boolean);
  return times.join(" ");
}
