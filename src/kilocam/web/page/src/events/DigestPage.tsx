// One day of the site: what was unusual, how much was seen, which cameras have something missing.
import { useEffect, useState } from "preact/hooks";
import { ApiError, Digest, Missing, digest } from "../api";
import { language, t } from "../i18n";
import { EventCard, card } from "./EventCard";
import { formatClock, formatDay as dayOf } from "../format";
import { useCameraName } from "../session";

const DAY_MS = 86_400_000;

/** A day by the calendar, so many after another. */
const beside = (day: string, days: number): string =>
  new Date(Date.parse(day) + days * DAY_MS).toISOString().slice(0, 10);

const named = (day: string): string =>
  new Date(Date.parse(day)).toLocaleDateString(language, {
    timeZone: "UTC", // a day has no time
    weekday: "long",
    day: "numeric",
    month: "long",
    year: "numeric",
  });

/** `day`: empty for yesterday, by the site's calendar. */
export function DigestPage({ day }: { day: string }) {
  const [shown, setShown] = useState<Digest | null>(null);
  const [trouble, setTrouble] = useState("");
  const [playing, setPlaying] = useState("");
  useEffect(() => {
    const controller = new AbortController();
    setShown(null);
    setTrouble("");
    setPlaying("");
    digest(day, controller.signal)
      .then(setShown)
      .catch((error: ApiError) => {
        if (!controller.signal.aborted) setTrouble(error.message);
      });
    return () => controller.abort();
  }, [day]);

  const at = shown?.day ?? day;
  const today = dayOf(Date.now());
  const first = /first day is ([\d-]{10})/.exec(trouble)?.[1];
  return (
    <>
      <div class="bar">
        {at && (
          <a class="button" href={`#/day/${beside(at, -1)}`} aria-label={t("The day before")}>
            ‹
          </a>
        )}
        <h1>{at ? named(at) : t("Yesterday")}</h1>
        {at && shown?.whole !== false && (
          <a class="button" href={`#/day/${beside(at, 1)}`} aria-label={t("The day after")}>
            ›
          </a>
        )}
        {shown && !shown.whole && <span class="dim">{t("so far")}</span>}
      </div>
      {trouble && (
        <p class="note" role="alert">
          {first ? t("Your first day is {0}.", first === today ? t("today") : named(first)) : trouble}{" "}
          {day !== (first ?? today) && (
            <a class="button" href={`#/day/${first ?? today}`}>
              {first && first !== today ? t("Show it") : t("Show today")}
            </a>
          )}
        </p>
      )}
      {!shown && !trouble && <p class="note">{t("Loading…")}</p>}
      {shown && (
        <div class="day" data-testid="digest">
          <Unusual shown={shown} playing={playing} play={setPlaying} />
          <h2>{t("{0} events", shown.events.toLocaleString(language))}</h2>
          <p>{shown.classes.map((each) => `${each.class} ${each.events}`).join(" · ")}</p>
          <MissingFootage {...shown.coverage} />
          <p>
            <a href="#/system">{t("How footage was analysed")}</a>
          </p>
        </div>
      )}
    </>
  );
}

type Listed = { shown: Digest; playing: string; play: (id: string) => void };

function Unusual({ shown, playing, play }: Listed) {
  const { unusual, unusual_more: more, compared } = shown;
  const none =
    compared < 3 ? t("Not known yet: this needs three earlier days to compare with.") : t("Nothing.");
  return (
    <>
      <h2>{t("Unusual")}</h2>
      {!unusual.length && <p>{none}</p>}
      <ul>
        {unusual
          .filter((each) => !each.event)
          .map(({ what }) => (
            <li key={what}>{what}</li>
          ))}
      </ul>
      <div class="wall">
        {unusual.map(
          ({ what, event }) =>
            event && (
              <section key={event.id}>
                <p>{what}</p>
                <EventCard card={card(event.id, event)} playing={event.id === playing} play={play} />
              </section>
            ),
        )}
      </div>
      {!!more && <p class="dim">{t("{0} more", more)}</p>}
    </>
  );
}

function MissingFootage({ missing, missing_cameras: many }: Digest["coverage"]) {
  const nameOf = useCameraName();
  return (
    <>
      <h2>{t("Missing")}</h2>
      {!many && <p>{t("Nothing that lasted an hour.")}</p>}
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

function gone({ dark, looked, missed }: Missing): string {
  const hour = (at: string): string => formatClock(Date.parse(at)).slice(0, 5);
  const spans = dark.map(({ start, end }) =>
    Date.parse(end) - Date.parse(start) < 23 * 3_600_000
      ? t("{0} to {1}", hour(start), hour(end))
      : t("all day"),
  );
  return [
    ...(spans.length ? [t("nothing was recorded {0}", spans.join(", "))] : []),
    ...(missed > looked ? [t("most footage that should have been analysed was not")] : []),
  ].join("; ");
}
