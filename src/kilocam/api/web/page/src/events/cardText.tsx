// The words of a card: its one line, and all that "Details" tells.
import { Eye } from "lucide-preact";
import type { CardEvent, CardIncident, CardProps } from "./EventCard";
import { FACES, describeRecognised } from "./recognised";
import { FaceLabel } from "../people/FaceLabel";
import { PlateLabel } from "./PlateLabel";
import { Reading, Reasons } from "../review/Reading";
import { Story } from "../review/Story";
import { className, countClass } from "../ui/classes";
import { formatPeriod, formatWhen } from "../format";
import { t } from "../i18n";
import { useZoneTitle } from "../rules/useZoneTitle";

const MAX_SHORT_TITLE = 20; // characters that fit beside the buttons of a narrow card

/** The server's names of colours are also those of CSS. */
export const COLOURS: Record<string, string> = {
  black: t("Black"),
  grey: t("Grey"),
  white: t("White"),
  red: t("Red"),
  orange: t("Orange"),
  brown: t("Brown"),
  yellow: t("Yellow"),
  green: t("Green"),
  blue: t("Blue"),
  purple: t("Purple"),
  pink: t("Pink"),
};

/** A title without its camera, which is named beside it. The server's titles end with a word such as
 * "at" or "bei", and its name or id. */
export function withoutPlace(
  { title, camera }: { title: string; camera: string },
  nameOf: (id: string) => string,
): string {
  const place = [nameOf(camera), camera].map((each) => ` ${each}`).find((each) => title.endsWith(each));
  return place ? title.slice(0, -place.length).replace(/ \S+$/, "") : title;
}

/** Sounds, states and parcels stand in place of their class. Faces do not, as others may have gone unseen. */
function describeSubject(label: string, { classes = [], recognised = [] }: CardIncident): string[] {
  const { events = 1, at_once: atOnce = 1 } = classes.find((each) => each.class === label) ?? {};
  // One person can make several events, so there is a number only if all were in the picture together.
  const name = atOnce > 1 && events === atOnce ? countClass(label, events) : className(label, atOnce);
  const found = recognised.filter((each) => each.class === label);
  if (!found.length) return [name];
  if (label !== "person") return found.map(describeRecognised);
  return [`${name} (${found.map(({ name, face = "" }) => name || new Map(FACES).get(face)).join(", ")})`];
}

export function titleOf(event: CardEvent, incident: CardIncident | undefined, nameOf: (id: string) => string): string {
  const { class: label, title = "", camera } = event;
  if (incident?.subjects?.length) return incident.subjects.flatMap((each) => describeSubject(each, incident)).join(", ");
  // Only the server has names for faults.
  if (!label || event.source === "health") return withoutPlace({ title, camera }, nameOf).split(/ ["(]/)[0] || t("Event");
  const name = describeRecognised(event) || className(label);
  return incident && event.still ? t("{0}, standing still", name) : name;
}

const quoteOf = ({ sound, text }: CardEvent): string | undefined => (sound ? undefined : text?.[0]);

const ModelText = ({ text }: { text: string }) => (
  <span class="card-excerpt">
    <Eye role="img" aria-label={t("A model's reading")} /> <span lang="en">{text}</span>
  </span>
);

/** Names wrap and are never cut. Long texts are, and "Details" has them whole. */
export function CardLine({ event, incident, title, remark, folded }: CardProps & { title: string }) {
  const { colours = [], likeness, description } = event;
  const quote = quoteOf(event);
  const reading = incident ? incident.description?.title : description;
  const reason = incident?.unusual || (incident?.importance?.is_important && incident.importance.reasons?.[0]);
  const isSilent = event.class === "speech" && !event.text?.length;
  const notes = [remark, event.near_match && t("Near match"), isSilent && t("No transcript. Play it to listen.")];
  return (
    <div class={title.length > MAX_SHORT_TITLE || event.plate || incident?.unusual ? "card-line long" : "card-line"}>
      <b>{title}</b>
      {!incident && colours.map((color) => <i key={color} role="img" title={COLOURS[color] ?? color} style={{ color }} />)}
      <PlateLabel {...event} />
      {!incident?.classes && <FaceLabel {...event} />}
      {reason && (
        <span class="card-reason" data-testid="reason">
          {reason[0]!.toUpperCase() + reason.slice(1)}
        </span>
      )}
      {!!folded && <span class="dim">+{folded}</span>}
      {notes.map((note) => note && <small>{note}</small>)}
      {typeof likeness === "number" && (
        <small class="likeness" title={t("1: the same picture, 0: as unlike as any two")}>
          {likeness.toFixed(2)}
        </small>
      )}
      {quote ? <q class="card-excerpt">{quote}</q> : reading && <ModelText text={reading} />}
    </div>
  );
}

export function CardDetails({ event, incident, remark, details, markSeen, seen }: CardProps) {
  const titleZone = useZoneTitle();
  const { start, end = start, zones = [] } = { ...event, ...incident };
  const quote = quoteOf(event);
  const notes = [
    remark,
    incident?.unusual,
    event.state_box && t("Seen until {0}", formatWhen(Date.parse(end))),
    event.source === "camera" && t("Detected by the camera"),
    event.source === "external" && t("Reported by another system"),
    event.near_match && t("Near match: one word may be misheard"),
    seen && (incident?.seen_by ? t("Seen by {0}", incident.seen_by) : t("Seen")),
  ];
  const places = zones.map((zone) => titleZone(zone, incident?.cameras ?? [event.camera]));
  const [from, to] = [Date.parse(start), Date.parse(end)];
  const facts = formatWhen(from) === formatWhen(to) ? places : [formatPeriod(from, to), ...places];
  return (
    <div class="card-details" data-testid="card-details">
      {!!facts.length && <p class="dim">{facts.join(" · ")}</p>}
      <Story clauses={incident?.story} onOpen={() => seen || markSeen?.(true)} />
      <Reasons importance={incident?.importance} />
      <Reading description={incident?.description} />
      {quote && <q>{quote}</q>}
      {!incident && event.description && (
        <p>
          {event.description} <small>{t("Described by {0} from one picture; it may be wrong", event.described_by)}</small>
        </p>
      )}
      <PlateLabel {...event} />
      <FaceLabel {...event} />
      {notes.map((note) => note && <small>{note}</small>)}
      {details}
    </div>
  );
}
