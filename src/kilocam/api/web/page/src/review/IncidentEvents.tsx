// The single events of an incident, in order of time.
import { Route } from "lucide-preact";
import { useState } from "preact/hooks";
import { CorrectButtons } from "../corrections/CorrectButtons";
import { EventOut, IncidentCardOut } from "../operations";
import { EventPicture } from "../events/EventPicture";
import { FaceLabel } from "../people/FaceLabel";
import { IconButton } from "../ui/IconButton";
import { Scope } from "./filters";
import { api } from "../api";
import { className } from "../ui/classes";
import { formatMinute } from "../format";
import { t } from "../i18n";
import { linkToEvent } from "../player/address";
import { useLoad } from "../ui/useLoad";

export const playerLink = ([first, ...others]: string[], at: string): string =>
  `#/camera/${first}?at=${at}${others.length ? `&with=${others}` : ""}`;

/** The player marks the object of the card's first picture. */
export const incidentLink = ({ cameras, start, pictures: [best] }: IncidentCardOut): string =>
  playerLink(cameras, start) + (best ? `&event=${best.id}` : "");

/** Speech and a camera's own detections have no place in the picture. */
export const canFollow = ({ box }: EventOut): boolean => box[2]! < 1 || box[3]! < 1;

type Given = { incident: string; scope: Scope; seen: boolean; leave: () => void };

export function IncidentEvents({ incident, scope, seen, leave }: Given) {
  const [earlier, setEarlier] = useState<{ items: EventOut[]; next_cursor?: string | null }>({ items: [] });
  const { data, trouble } = useLoad(async () => {
    const page = await api("list_incident_events", { ...scope, incident, seen, cursor: earlier.next_cursor });
    return { ...page, items: [...earlier.items, ...page.items] };
  }, [earlier]);
  return (
    <div class="incident-events">
      <p class="dim">{t("One person or vehicle can make several events.")}</p>
      <ul onClick={leave}>
        {data?.items.map((event) => (
          <li key={event.id} data-testid="incident-event">
            <a href={linkToEvent(event)}>
              <EventPicture event={{ ...event, title: "" }} />
              <b>{formatMinute(Date.parse(event.start))}</b> {className(event.class)}
              {event.text[0] && <q>{event.text[0]}</q>}
              <FaceLabel {...event} />
            </a>
            {canFollow(event) && (
              <IconButton icon={Route} label={t("Follow")} href={`#/follow/${event.id}`} />
            )}
            <CorrectButtons event={event} />
          </li>
        ))}
      </ul>
      {trouble ? <p class="trouble">{trouble}</p> : !data && <p>{t("Loading…")}</p>}
      {data?.next_cursor && <button onClick={() => setEarlier({ ...data })}>{t("Show more")}</button>}
    </div>
  );
}
