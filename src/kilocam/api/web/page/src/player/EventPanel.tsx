// The events of the shown time as pictures, or the hits of a search or a box.
import { useMemo, useState } from "preact/hooks";
import { Route, X } from "lucide-preact";
import { CorrectButtons } from "../corrections/CorrectButtons";
import { EventPicture } from "../events/EventPicture";
import { formatClock, formatDate, formatDay, humanise } from "../format";
import { language, t } from "../i18n";
import { FaceLabel } from "../people/FaceLabel";
import { useSilentRegions } from "../regions/silentRegions";
import { useCameraName } from "../session";
import { IconButton } from "../ui/IconButton";
import { QueuedPicture } from "./QueuedPicture";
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
  const nameOf = useCameraName();
  const at = Date.parse(event.at);
  const isCurrent = !playback.isLive && at - 1500 <= playback.now && playback.now <= Date.parse(event.end);
  const label = event.class;
  const hasRoute = !["text", "state"].includes(label) && (event.box[2]! < 1 || event.box[3]! < 1);
  // The player's clock draws the page five times a second.
  return useMemo(
    () => (
      <li data-testid="player-event" aria-current={isCurrent}>
        <button title={event.title} onClick={() => jumps.show(event)}>
          <QueuedPicture>
            <EventPicture event={event} />
          </QueuedPicture>
          <span class="caption">
            <i style={{ color: `var(--${colourOf(label)})` }} /> <b>{formatClock(at)}</b> {label === "state" ? event.title : nameOfClass(label)}
          </span>
          <FaceLabel id={event.id} face={event.face} name={event.name} />
          {formatDay(at) !== formatDay(Date.now()) && <small class="caption">{formatDate(at)}</small>}
          {several && <small class="caption">{nameOf(event.camera)}</small>}
        </button>
        {hasRoute && <IconButton icon={Route} label={t("Follow")} href={`#/follow/${event.id}`} />}
        <CorrectButtons event={event} />
      </li>
    ),
    [event, isCurrent, nameOf(event.camera)],
  );
}
