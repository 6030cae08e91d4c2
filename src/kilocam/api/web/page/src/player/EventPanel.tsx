// The events of the shown time as pictures, or the hits of a search or a box.
import { useMemo, useState } from "preact/hooks";
import { X } from "lucide-preact";
import { EventCard } from "../events/EventCard";
import { formatClock, formatDate, formatDay, humanise } from "../format";
import { language, t } from "../i18n";
import { useSilentRegions } from "../regions/silentRegions";
import { IconButton } from "../ui/IconButton";
import { FAULT_NAMES } from "./CameraFaults";
import { ListedEvent, colourOf, countClasses, nameOfClass } from "./timeline/timelineEvents";
import { useEventList } from "./timeline/useEventList";
import { Player } from "./usePlayer";
import "./panels.css";

const PAGE = 8; // each picture is decoded from footage
const DAY_MS = 86_400_000;

export function EventPanel({ player }: { player: Player }) {
  const { area, words, select } = player;
  const [count, setCount] = useState(PAGE);
  const [isHeld, setHeld] = useState(false); // nothing moves under the pointer
  const isSearch = !!(area || words.trim());
  const events = useEventList(player, !isSearch, count, isHeld);
  const { data, trouble = player.marks.trouble } = isSearch ? player.hits : events;
  return (
    <section class="event-panel" aria-label={t("Events")} data-testid="player-events">
      <div class="panel-title">
        <h2>
          {area ? t("Passed the box") : isSearch ? t("Hits") : t("Events")}{" "}
          {isSearch && <small role="status">{data?.items.length}</small>}
        </h2>
        {!area && <WordsField player={player} />}
        {isSearch && (
          <IconButton
            icon={X}
            label={t("Show all events")}
            onClick={() => select({ area: null, words: "" })}
          />
        )}
      </div>
      {!isSearch && <ClassChips player={player} />}
      {trouble ? <p class="trouble">{trouble.message}</p> : !data && <p class="dim">{t("Loading…")}</p>}
      {data?.note && <p class="dim">{data.note}</p>}
      {isSearch && player.hits.data?.next && (
        <p>
          <button onClick={player.hits.searchFurther}>{t("Search further")}</button>
        </p>
      )}
      {data?.items.length === 0 && <NothingFound player={player} />}
      <ul onPointerEnter={() => setHeld(true)} onPointerLeave={() => setHeld(false)}>
        {!isSearch && events.hasNewer && (
          <li class="further">
            <button onClick={events.showNewest}>{t("Show the newest")}</button>
          </li>
        )}
        {data?.items.slice(0, count).map((event) => (
          <EventItem key={event.id} {...{ event, player }} />
        ))}
        {data && data.items.length > count && (
          <li class="further">
            <button onClick={() => setCount(count + 2 * PAGE)}>{t("Show more")}</button>
          </li>
        )}
      </ul>
    </section>
  );
}

function WordsField({ player: { words, select } }: { player: Player }) {
  const [draft, setDraft] = useState<string | null>(null);
  const submit = (event: Event) => {
    event.preventDefault();
    select({ words: draft ?? words, label: "" });
    setDraft(null);
  };
  return (
    <form onSubmit={submit}>
      <input
        aria-label={t("Find in this time")}
        placeholder={t("Find in this time")}
        enterkeyhint="search"
        maxLength={500}
        value={draft ?? words}
        onInput={(event) => setDraft(event.currentTarget.value)}
      />
    </form>
  );
}

/** The API has no filter for the further classes of a plug-in, and the page no name. */
const isBuiltIn = (label: string): boolean => nameOfClass(label) !== humanise(label);

/** The legend of the strip's colours, and its filter. */
function ClassChips({ player: { marks, label, select } }: { player: Player }) {
  const counts = new Map(useMemo(() => countClasses(marks.data ?? []), [marks.data]));
  if (label && !counts.has(label)) counts.set(label, 0);
  return (
    <div class="class-chips">
      {[...counts].map(([each, count]) => (
        <button
          key={each}
          class="chip"
          disabled={each !== label && !isBuiltIn(each)}
          aria-pressed={each === label}
          onClick={() => select({ label: each === label ? "" : each })}
        >
          <i style={{ color: `var(--${colourOf(each)})` }} /> {nameOfClass(each, count)}{" "}
          <small>{count.toLocaleString(language)}</small>
        </button>
      ))}
    </div>
  );
}

function NothingFound({ player: { shown } }: { player: Player }) {
  const silent = useSilentRegions().join(", ");
  if (silent) return <p class="nothing-found">{t("What happened in {0} is unknown", silent)}</p>;
  return (
    <div class="nothing-found">
      <p>{t("Nothing was found in the time shown. Only analysed footage has events.")}</p>
      {shown.span < DAY_MS && <button onClick={() => shown.setSpan(DAY_MS)}>{t("Show 24 hours")}</button>}
    </div>
  );
}

function EventItem({ event, player: { playback, jumps, several } }: { event: ListedEvent; player: Player }) {
  const at = Date.parse(event.at);
  const isCurrent = !playback.isLive && at - 1500 <= playback.now && playback.now <= Date.parse(event.end);
  const label = event.class;
  const day = formatDay(at) === formatDay(Date.now()) ? "" : `${formatDate(at)}, `;
  const open = (click: MouseEvent) => {
    if (click.ctrlKey || click.metaKey) return;
    click.preventDefault();
    jumps.show(event);
  };
  // The player's clock draws the page five times a second.
  return useMemo(
    () => (
      <li>
        <EventCard
          event={{ start: event.at, ...event }}
          title={label in FAULT_NAMES ? nameOfClass(label) : undefined}
          when={day + formatClock(at)}
          place={several ? undefined : ""}
          onOpen={open}
          isCurrent={isCurrent}
          isQueued
          testId="player-event"
        />
      </li>
    ),
    [event, isCurrent],
  );
}
