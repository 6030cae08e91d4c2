// Chooses a day up to today.
import { ChevronLeft, ChevronRight } from "lucide-preact";
import { IconButton } from "../ui/IconButton";
import { formatDay } from "../format";
import { t } from "../i18n";

const DAY_MS = 86_400_000;
const FIRST_DAY = "2000-01-01"; // a year that is being typed is earlier

export const isDay = (day: string): boolean => /^\d{4}-\d\d-\d\d$/.test(day) && !isNaN(Date.parse(day));

export const addDays = (day: string, days: number): string =>
  new Date(Date.parse(day) + days * DAY_MS).toISOString().slice(0, 10);

export function DayChoice({ day, choose }: { day: string; choose: (day: string) => void }) {
  const today = formatDay(Date.now());
  const step = (days: number) => () => choose(isDay(day) ? addDays(day, days) : today);
  return (
    <div class="day-choice">
      <IconButton icon={ChevronLeft} label={t("The day before")} onClick={step(-1)} />
      <input
        type="date"
        aria-label={t("Day")}
        required
        min={FIRST_DAY}
        max={today}
        value={day}
        onChange={({ currentTarget }) => currentTarget.validity.valid && choose(currentTarget.value)}
      />
      <IconButton icon={ChevronRight} label={t("The day after")} disabled={day >= today} onClick={step(1)} />
    </div>
  );
}
