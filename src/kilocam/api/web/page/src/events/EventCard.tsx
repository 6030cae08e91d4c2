// The one card of an event or an incident: its picture, one line of text, "seen", and a menu.
import { Check } from "lucide-preact";
import { ComponentChildren, Fragment } from "preact";
import { CardActions } from "./CardActions";
import { CardDetails, CardLine, titleOf } from "./cardText";
import { EventFields } from "../api";
import { EventOut, IncidentCardOut } from "../operations";
import { EventPicture, Pictured } from "./EventPicture";
import { IconButton } from "../ui/IconButton";
import { Menu } from "../ui/Menu";
import { QueuedPicture } from "../player/QueuedPicture";
import { attempt, openDialog } from "../ui/Dialog";
import { formatWhen } from "../format";
import { linkToEvent } from "../player/address";
import { t } from "../i18n";
import { undoCorrection, useCorrections } from "../corrections/changes";
import { useCameraName } from "../session";
import "./event-card.css";

export { COLOURS, withoutPlace } from "./cardText";

/** What a card needs of an event. It shows further fields where a list has them. */
export type CardEvent = Pictured &
  Pick<EventOut, "id" | "start"> &
  Partial<Omit<EventOut, "box">> & { likeness?: number | null; near_match?: boolean };

/** An incident of Review, or what a summary tells of one. */
export type CardIncident = Partial<IncidentCardOut>;

/** An event in a list of results. */
export type Card = CardEvent & {
  beside: Card[]; // others that were found of the same incident
};

export function card(id: string, shown: Omit<EventFields, "box"> & { box: number[] }, likeness: number | null = null): Card {
  return { ...shown, id, likeness, beside: [] };
}

export const eventIds = (card: Card): string[] => [card, ...card.beside].map(({ id }) => id);

export type CardProps = {
  event: CardEvent; // of an incident: the one in the picture
  incident?: CardIncident;
  title?: string; // in place of what the event or incident tells
  remark?: string; // why it is shown
  folded?: number; // further results that it stands for
  when?: string; // in place of its day and minute
  place?: string; // in place of its cameras
  href?: string; // in place of the player at its start
  onOpen?: (click: MouseEvent) => void;
  seen?: boolean;
  markSeen?: (seen: boolean) => void;
  actions?: ComponentChildren; // further items of the menu
  details?: ComponentChildren; // further parts of "Details"
  isCurrent?: boolean;
  isQueued?: boolean; // its picture waits for its turn
  testId?: string;
};

export const playerLink = ([first, ...others]: string[], at: string): string =>
  `#/camera/${first}?at=${at}${others.length ? `&with=${others}` : ""}`;

/** The player marks the object of the card's first picture. */
export const incidentLink = ({ cameras, start, pictures: [best] }: IncidentCardOut): string =>
  playerLink(cameras, start) + (best ? `&event=${best.id}` : "");

/** Speech, sounds, faults and a camera's own detections have no place in the picture. */
export const hasPlace = ({ box }: Pick<Pictured, "box">): boolean => box[2]! < 1 || box[3]! < 1;

export const canFollow = (event: CardEvent): boolean =>
  hasPlace(event) && !event.text?.length && !event.state && !["text", "state"].includes(event.class ?? "");

export const countEvents = (incident?: CardIncident): number =>
  incident?.classes?.reduce((sum, { events }) => sum + events, 0) ?? 1;

/** A list of results holds still, so the card itself shows a correction. */
export function EventCard(given: CardProps) {
  const { event, incident, actions } = given;
  const label = useCorrections().get(event.id);
  if (label === undefined || countEvents(incident) > 1) return <ShownCard {...given} />;
  if (label) return <ShownCard {...given} event={{ ...event, class: label }} incident={incident && { ...incident, subjects: [label] }} />;
  return (
    <article class="card event-card dismissed">
      {t("Dismissed")}
      <button onClick={attempt(() => undoCorrection(event))}>{t("Undo")}</button>
      {actions}
    </article>
  );
}

function ShownCard(given: CardProps) {
  const { event, incident, seen, markSeen, isQueued, testId = "event" } = given;
  const nameOf = useCameraName();
  const title = given.title ?? titleOf(event, incident, nameOf);
  const when = given.when ?? formatWhen(Date.parse(incident?.start ?? event.start));
  const place = given.place ?? (incident?.cameras ?? [event.camera]).map(nameOf).join(" → ");
  const name = [title, when, place].filter(Boolean).join(" · ");
  const showDetails = () => openDialog(name, <CardDetails {...given} />);
  const pressed = (key: KeyboardEvent) => {
    if (key.ctrlKey || key.metaKey || key.altKey || !["e", "f"].includes(key.key) || given.isQueued) return; // the player has its own keys
    key.preventDefault();
    if (key.key === "e") showDetails();
    else if (canFollow(event)) location.assign(`#/follow/${event.id}`);
  };
  const Frame = isQueued ? QueuedPicture : Fragment;
  const isImportant = incident?.importance?.is_important || incident?.unusual;
  return (
    <article
      class={`card event-card ${seen ? "seen" : ""} ${isImportant ? "important" : ""}`}
      aria-current={given.isCurrent}
      data-testid={testId}
      onKeyDown={pressed}
    >
      <a class="card-link" href={given.href ?? linkToEvent(event)} onClick={given.onOpen}>
        <span class="visually-hidden">{t("Play {0}", name)}</span>
        <span class="picture">
          <Frame>
            {(incident?.pictures ?? [event]).map((each) => (
              <EventPicture key={each.id} event={{ ...each, title: "" }} />
            ))}
          </Frame>
        </span>
      </a>
      <footer>
        <CardLine {...given} title={title} />
        <small class="card-place">
          <span>{when}</span>
          {place && <span> · </span>}
          {place && <span>{place}</span>}
        </small>
        <div class="card-controls">
          {markSeen && <IconButton class="mark-it" icon={Check} label={t("Mark as seen")} pressed={!!seen} onClick={() => markSeen(!seen)} />}
          <Menu label={t("Actions")}>
            <CardActions {...given} {...{ name, showDetails }} />
          </Menu>
        </div>
      </footer>
    </article>
  );
}
