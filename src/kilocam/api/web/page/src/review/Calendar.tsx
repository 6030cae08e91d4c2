// A month, with a ring on each day that has incidents and a dot where some are unseen.
import { ChevronLeft, ChevronRight } from "lucide-preact";
import { useState } from "preact/hooks";
import { Filters, scopeOf } from "./filters";
import { IconButton } from "../ui/IconButton";
import { api } from "../api";
import { formatDay } from "../format";
import { locale, t } from "../i18n";
import { useLoad } from "../ui/useLoad";

const STEPS: Record<string, number> = { ArrowLeft: -1, ArrowRight: 1, ArrowUp: -7, ArrowDown: 7 };
const WEEK = [1, 2, 3, 4, 5, 6, 7].map((day) => `2024-01-0${day}`); // Monday to Sunday

const nameOf = (day: string, parts: Intl.DateTimeFormatOptions) =>
  new Date(day).toLocaleDateString(locale, { ...parts, timeZone: "UTC" });

/** The days of the month that lies `offset` months after a day. */
function daysOfMonth(day: string, offset: number): string[] {
  const dated = (months: number, date: number) =>
    new Date(Date.UTC(Number(day.slice(0, 4)), Number(day.slice(5, 7)) - 1 + months, date));
  const length = dated(offset + 1, 0).getUTCDate();
  return Array.from({ length }, (_, number) => dated(offset, number + 1).toISOString().slice(0, 10));
}

function moveFocus(event: KeyboardEvent): void {
  const days = [...(event.currentTarget as Element).querySelectorAll("button")];
  if (!STEPS[event.key]) return;
  event.preventDefault();
  days[days.indexOf(event.target as HTMLButtonElement) + STEPS[event.key]!]?.focus();
}

export function Calendar({ filters, choose }: { filters: Filters; choose: (day: string) => void }) {
  const today = formatDay(Date.now());
  const [offset, setOffset] = useState(0);
  const days = daysOfMonth(filters.day || today, offset);
  const month = { ...scopeOf(filters), day: days.at(-1)!, days: days.length };
  const any = useLoad(() => api("list_incident_days", month), [offset]);
  const unseen = useLoad(() => api("list_incident_days", { ...month, unseen: true }), [offset]);
  const stateOf = (day: string) =>
    unseen.data?.days.includes(day) ? "unseen" : any.data?.days.includes(day) ? "any" : undefined;
  const states = { unseen: t("Unseen incidents"), any: t("Incidents") };
  return (
    <div class="review-calendar">
      <div class="bar">
        <IconButton icon={ChevronLeft} label={t("Previous month")} onClick={() => setOffset(offset - 1)} />
        <b aria-live="polite">{nameOf(month.day, { month: "long", year: "numeric" })}</b>
        <IconButton
          icon={ChevronRight}
          label={t("Next month")}
          disabled={month.day >= today}
          onClick={() => setOffset(offset + 1)}
        />
      </div>
      <div class="month" onKeyDown={moveFocus}>
        {WEEK.map((day) => (
          <small key={day}>{nameOf(day, { weekday: "short" })}</small>
        ))}
        {days.map((day, number) => (
          <button
            key={day}
            style={{ gridColumn: String(new Date(day).getUTCDay() || 7) }}
            data-day={day}
            data-state={stateOf(day)}
            title={stateOf(day) && states[stateOf(day)!]}
            aria-label={nameOf(day, { dateStyle: "full" })}
            aria-current={day === today && "date"}
            aria-pressed={day === filters.day}
            disabled={day > today}
            onClick={() => choose(day)}
          >
            {number + 1}
          </button>
        ))}
      </div>
      <small class={any.trouble || unseen.trouble ? "trouble" : "dim"}>
        {any.trouble || unseen.trouble || `● ${states.unseen} · ○ ${states.any}`}
      </small>
      <button onClick={() => choose("")}>{t("Today and yesterday")}</button>
    </div>
  );
}
