// Follow: the route of an event's person or vehicle over the cameras.
import { Images, RouteOff, Undo2 } from "lucide-preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { api, iso } from "../api";
import { AnalysisWarning } from "../events/AnalysisStatus";
import { AskedEvent } from "../events/AskedEvent";
import { EmptyState } from "../ui/EmptyState";
import { EventOut } from "../operations";
import { IconButton } from "../ui/IconButton";
import { RoutePlans } from "./RoutePlan";
import { SaveRoute } from "./SaveRoute";
import { StopList } from "./StopList";
import { Trouble } from "../ui/Form";
import { CHECK_PAUSE_MS, CHECK_WAIT_S, UncheckedEvents, isIncomplete } from "../events/PictureMatches";
import { className } from "../ui/classes";
import { formatDay, formatMinute } from "../format";
import { groupStops } from "./stops";
import { restoreScroll, setQuery } from "../route";
import { useLoad } from "../ui/useLoad";
import { t } from "../i18n";
import "./follow.css";

const HOUR_MS = 3_600_000;
const DEFAULT_HOURS = 2;
const HOURS = [DEFAULT_HOURS, 8, 24];

export function FollowPage({ id, query }: { id: string; query: URLSearchParams }) {
  const { data: event, trouble } = useLoad(() => api("get_event", { id }));
  if (event) return <EventRoute {...{ event, query }} />;
  if (!trouble) return <p class="note">{t("Loading…")}</p>;
  return (
    <EmptyState icon={RouteOff} title={t("This event cannot be followed")}>
      <Trouble text={trouble} />
      <a class="button main" href="#/search">
        {t("Search")}
      </a>
    </EmptyState>
  );
}

/** Asks again while a model checks further events. */
function useSightings({ id, start, end }: EventOut, hours: number) {
  const [isChecking, setChecking] = useState(false);
  const span = { from: iso(Date.parse(start) - hours * HOUR_MS), to: iso(Date.parse(end) + hours * HOUR_MS) };
  const loaded = useLoad(
    () => api("get_route", { id, ...span, wait: isChecking ? CHECK_WAIT_S : 0 }),
    [hours, isChecking],
    isChecking ? CHECK_PAUSE_MS : 0,
  );
  const { data, trouble } = loaded;
  useLayoutEffect(
    () => setChecking(!trouble && !data?.problem && isIncomplete(data?.progress)),
    [data, trouble],
  );
  useLayoutEffect(restoreScroll, [!data]);
  return loaded;
}

function EventRoute({ event, query }: { event: EventOut; query: URLSearchParams }) {
  const [hours, setHours] = useState(HOURS.find((each) => `${each}` === query.get("hours")) ?? DEFAULT_HOURS);
  const [without, setWithout] = useState(query.get("without")?.split(",") ?? []);
  useLayoutEffect(
    () => setQuery({ hours: hours === DEFAULT_HOURS ? "" : `${hours}`, without: without.join() }),
    [hours, without],
  );
  const { data: route, trouble, reload } = useSightings(event, hours);
  const all = route?.items ?? [];
  const sightings = all.filter(({ id }) => id === event.id || !without.includes(id));
  const stops = groupStops(sightings);
  const start = Date.parse(event.start);
  const list = useRef<HTMLDivElement>(null);
  const leaveOut = (ids: string[]) => {
    setWithout(ids);
    list.current!.focus({ preventScroll: true }); // the button that had the focus goes
  };
  const title = t("Route: {0}", className(event.class));
  return (
    <div class="follow-page">
      <AskedEvent {...{ event, title }}>
        <SaveRoute stops={stops} name={`${title}, ${formatDay(start)} ${formatMinute(start)}`} />
      </AskedEvent>
      <div class="bar">
        <HoursChoice {...{ hours, setHours }} />
        <IconButton icon={Images} label={t("Similar")} href={`#/search?like=${event.id}`} />
        {all.length > sightings.length && (
          <IconButton
            icon={Undo2}
            label={t("Bring back {0} left out", all.length - sightings.length)}
            showLabel
            onClick={() => leaveOut([])}
          />
        )}
        {(trouble || route?.problem) && <button onClick={reload}>{t("Try again")}</button>}
      </div>
      <Trouble text={trouble} />
      <UncheckedEvents progress={route?.progress} problem={route?.problem} />
      <AnalysisWarning />
      {!route && !trouble && <p class="note">{t("Looking…")}</p>}
      {!!route?.silent_regions?.length && <p>{t("What happened in {0} is unknown", route.silent_regions.join(", "))}</p>}
      {all.length === 1 && !route?.silent_regions?.length && (
        <p>{t("No other sighting so far. Choose a longer time, or look at similar events.")}</p>
      )}
      <div class="route" ref={list} tabIndex={-1}>
        <StopList stops={stops} leaveOut={(id) => leaveOut([...without, id])} />
        <RoutePlans stops={stops} />
      </div>
    </div>
  );
}

const HoursChoice = ({ hours, setHours }: { hours: number; setHours: (hours: number) => void }) => (
  <select
    aria-label={t("Time to search")}
    value={hours}
    onChange={({ currentTarget }) => setHours(Number(currentTarget.value))}
  >
    {HOURS.map((each) => (
      <option key={each} value={each}>
        {t("{0} hours before and after", each)}
      </option>
    ))}
  </select>
);
