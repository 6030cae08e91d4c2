// One day of the site: what matters most, what was unusual, how much was seen, which cameras have something missing.
import { CalendarOff } from "lucide-preact";
import { api } from "../api";
import { DayChoice, addDays, isDay } from "../charts/DayChoice";
import { DigestOut, MissingOut } from "../operations";
import { EmptyState } from "../ui/EmptyState";
import { EventCard } from "./EventCard";
import { HourChart } from "../charts/HourChart";
import { IncidentLines } from "../review/IncidentLines";
import { NO_FILTERS, addressOf } from "../charts/filters";
import { classFamily, classIcon, countClass } from "../ui/classes";
import { formatDay, formatMinute } from "../format";
import { useCameraName } from "../session";
import { useLoad } from "../ui/useLoad";
import { language, locale, t } from "../i18n";
import "./day.css";

const named = (day: string): string =>
  new Date(Date.parse(day)).toLocaleDateString(locale, {
    timeZone: "UTC", // a day has no time
    weekday: "long",
    day: "numeric",
    month: "long",
    year: "numeric",
  });

const describeUnknown = ({ silent_regions: silent }: DigestOut): string =>
  silent?.length ? t("What happened in {0} is unknown", silent.join(", ")) : "";

/** `day`: empty for yesterday. */
export function DigestPage({ day }: { day: string }) {
  const at = isDay(day) ? day : addDays(formatDay(Date.now()), -1);
  return (
    <>
      <div class="bar">
        <h1 class="day-title">{t("The day in brief: {0}", named(at))}</h1>
        <DayChoice day={at} choose={(next) => (location.hash = `#/day/${next}`)} />
      </div>
      <Summary key={at} day={at} />
    </>
  );
}

function Summary({ day }: { day: string }) {
  const { data: shown, trouble } = useLoad(() => api("show_digest", { day, language }));
  if (!shown) return trouble ? <NoSummary {...{ day, trouble }} /> : <p class="note">{t("Loading…")}</p>;
  return (
    <div class="day-summary" data-testid="digest">
      <div class="bar">
        {!!shown.classes.length && describeUnknown(shown) && <span class="dim">{t("At least:")}</span>}
        {shown.classes.map(({ class: label, events }) => {
          const Icon = classIcon(label);
          return (
            <a key={label} class="button chip" href={addressOf("review", { class: label, day, show: "all" })}>
              <Icon aria-hidden="true" style={{ color: `var(--${classFamily(label)})` }} />
              {countClass(label, events)}
            </a>
          );
        })}
        {!shown.whole && <span class="dim">{t("so far")}</span>}
      </div>
      {!!shown.incidents?.length && <h2>{t("What matters most")}</h2>}
      <IncidentLines lines={shown.incidents ?? []} />
      <Unusual shown={shown} />
      <h2>{t("By hour")}</h2>
      <HourChart filters={{ ...NO_FILTERS, day }} />
      <MissingFootage {...shown.coverage} unknown={describeUnknown(shown)} />
      <p>
        <a href="#/system">{t("How footage was analysed")}</a>
      </p>
    </div>
  );
}

function NoSummary({ day, trouble }: { day: string; trouble: string }) {
  const today = formatDay(Date.now());
  const first = /first day is ([\d-]{10})/.exec(trouble)?.[1];
  return (
    <EmptyState icon={CalendarOff} title={t("No summary of this day")}>
      <p role="alert">
        {first ? t("Your first day is {0}.", first === today ? t("today") : named(first)) : trouble}
      </p>
      {day !== (first ?? today) && (
        <a class="button main" href={`#/day/${first ?? today}`}>
          {first && first !== today ? t("Show it") : t("Show today")}
        </a>
      )}
    </EmptyState>
  );
}

function Unusual({ shown }: { shown: DigestOut }) {
  const { unusual, unusual_more: more, compared } = shown;
  const nothing = shown.coverage.missing_cameras ? t("Not known for all footage: see what is missing below.") : t("Nothing.");
  const none = compared < 3 ? t("Not known yet: this needs three earlier days to compare with.") : nothing;
  return (
    <>
      <h2>{t("Unusual")}</h2>
      {!unusual.length && <p class="dim">{describeUnknown(shown) || none}</p>}
      {unusual.some(({ event }) => event) && (
        <div class="event-cards">{unusual.map(({ what, event }) => event && <EventCard key={what + event.id} event={event} remark={what} />)}</div>
      )}
      <ul>{unusual.map(({ what, event }) => !event && <li key={what}>{what}</li>)}</ul>
      {!!more && <p class="dim">{t("{0} more", more)}</p>}
    </>
  );
}

function MissingFootage({ missing, missing_cameras: many, unknown }: DigestOut["coverage"] & { unknown: string }) {
  const nameOf = useCameraName();
  return (
    <>
      <h2>{t("Missing")}</h2>
      {(unknown || !many) && <p>{unknown || t("Nothing that lasted an hour.")}</p>}
      <ul>
        {missing.map((each) => (
          <li key={each.camera}>
            <a href={`#/camera/${each.camera}${each.dark[0] ? `?at=${each.dark[0].start}` : ""}`}>
              {nameOf(each.camera)}
            </a>
            : {gone(each)}
          </li>
        ))}
      </ul>
      {many > missing.length && <p class="dim">{t("{0} more cameras", many - missing.length)}</p>}
    </>
  );
}

function gone({ dark, looked, missed }: MissingOut): string {
  const hour = (at: string): string => formatMinute(Date.parse(at));
  const spans = dark.map(({ start, end }) =>
    Date.parse(end) - Date.parse(start) < 23 * 3_600_000
      ? t("{0} to {1}", hour(start), hour(end))
      : t("all day"),
  );
  return [
    ...(spans.length ? [t("not recorded or not analysed {0}", spans.join(", "))] : []),
    ...(missed > looked ? [t("most footage that should have been analysed was not")] : []),
    ...(missed && missed <= looked ? [t("{0} % of its activity not analysed", Math.ceil((100 * missed) / (missed + looked)))] : []),
  ].join("; ");
}
