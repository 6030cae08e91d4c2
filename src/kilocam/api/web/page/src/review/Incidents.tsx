// Incidents as cards with the team's marks, and the single events of one.
import { useState } from "preact/hooks";
import { EventCard, countEvents, incidentLink } from "../events/EventCard";
import { EventOut, IncidentCardOut } from "../operations";
import { Scope } from "./filters";
import { api } from "../api";
import { formatClock } from "../format";
import { markOf } from "./useMarks";
import { t } from "../i18n";
import { useLoad } from "../ui/useLoad";

type Given = {
  cards: IncidentCardOut[];
  scope: Scope;
  mark: (card: IncidentCardOut, seen: boolean) => void;
};

export function Incidents({ cards, scope, mark }: Given) {
  return (
    <div class="event-cards incidents">
      {cards.map((card) => {
        const { seen, seen_by } = markOf(card);
        return (
          <EventCard
            key={card.id}
            event={card.pictures[0]!}
            incident={{ ...card, seen_by }}
            href={incidentLink(card)}
            onOpen={() => seen || mark(card, true)}
            seen={seen}
            markSeen={(isSeen) => mark(card, isSeen)}
            details={countEvents(card) > 1 && <IncidentEvents {...{ card, scope, seen }} />}
            testId="incident"
          />
        );
      })}
    </div>
  );
}

function IncidentEvents({ card, scope, seen }: { card: IncidentCardOut; scope: Scope; seen: boolean }) {
  const [earlier, setEarlier] = useState<{ items: EventOut[]; next_cursor?: string | null }>({ items: [] });
  const { data, trouble } = useLoad(async () => {
    const page = await api("list_incident_events", { ...scope, incident: card.id, seen, cursor: earlier.next_cursor });
    return { ...page, items: [...earlier.items, ...page.items] };
  }, [earlier]);
  return (
    <>
      <p class="dim">{t("One person or vehicle can make several events.")}</p>
      <div class="event-cards incident-events">
        {data?.items.map((event) => (
          <EventCard
            key={event.id}
            event={event}
            when={formatClock(Date.parse(event.start))}
            place={card.cameras.length > 1 ? undefined : ""}
            testId="incident-event"
          />
        ))}
      </div>
      {trouble ? <p class="trouble">{trouble}</p> : !data && <p>{t("Loading…")}</p>}
      {data?.next_cursor && <button onClick={() => setEarlier({ ...data })}>{t("Show more")}</button>}
    </>
  );
}
