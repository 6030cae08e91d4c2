// An incident: its best picture, when, what and where, and what can be done with it.
import { Scissors, Check, Layers, Route, Sparkles } from "lucide-preact";
import { ClassTallyOut, IncidentCardOut } from "../operations";
import { CorrectButtons } from "../corrections/CorrectButtons";
import { EventPicture } from "../events/EventPicture";
import { FaceLabel } from "../people/FaceLabel";
import { IconButton } from "../ui/IconButton";
import { IncidentEvents, canFollow, incidentLink, playerLink } from "./IncidentEvents";
import { PlateLabel } from "../events/PlateLabel";
import { Reading, Reasons } from "./Reading";
import { isImportant } from "./useIncidents";
import { Scope } from "./filters";
import { Story } from "./Story";
import { classFamily, classIcon, className, countClass } from "../ui/classes";
import { FACES, describeRecognised } from "../events/recognised";
import { formatDate, formatMinute } from "../format";
import { iso } from "../api";
import { markOf } from "./useMarks";
import { openDialog } from "../ui/Dialog";
import { operates, useCameraName, useShared } from "../session";
import { useZoneTitle } from "../rules/useZoneTitle";
import { t } from "../i18n";

const CLIP_MARGIN_MS = 3000;

/** One person can make several events, so there is a number only if all were in the picture together. */
function describeClass({ class: label, events, at_once }: ClassTallyOut): string {
  return at_once > 1 && events === at_once ? countClass(label, events) : className(label, at_once);
}

/** Sounds, states and parcels stand in place of their class. Faces do not, as others may have gone unseen. */
function describeContent({ classes, recognised = [] }: IncidentCardOut): string {
  const parts = classes.flatMap((tally) => {
    const events = recognised.filter((each) => each.class === tally.class);
    if (!events.length) return describeClass(tally);
    if (tally.class !== "person") return events.map(describeRecognised);
    return `${describeClass(tally)} (${events.map(({ name, face = "" }) => name || new Map(FACES).get(face)).join(", ")})`;
  });
  return parts.join(", ");
}

function describeTime({ start, end }: IncidentCardOut): string {
  const [from, to] = [start, end].map((each) => formatMinute(Date.parse(each)));
  return from === to ? from! : t("{0} to {1}", from, to);
}

type Given = {
  card: IncidentCardOut;
  scope: Scope;
  mark: (card: IncidentCardOut, seen: boolean) => void;
  leave: () => void; // a link to another view is followed
};

export function IncidentCard(given: Given) {
  const { card, mark, leave } = given;
  const { seen, seen_by } = markOf(card);
  const [best] = card.pictures;
  const label = card.classes[0]!.class;
  const Icon = classIcon(label);
  const titleOf = useZoneTitle();
  const zones = card.zones.map((zone) => titleOf(zone, card.cameras));
  const place = [card.cameras.map(useCameraName()).join(" → "), ...zones].join(" · ");
  const what = describeContent(card);
  return (
    <article
      class={`card incident ${seen ? "seen" : ""} ${card.unusual ? "unusual" : ""} ${isImportant(card) ? "important" : ""}`}
      data-testid="incident"
      onClick={({ target }) => (target as Element).closest("a") && leave()}
    >
      <a
        class="incident-link"
        href={incidentLink(card)}
        onClick={() => seen || mark(card, true)}
      >
        <span class="incident-pictures">
          {card.pictures.map((event) => (
            <EventPicture key={event.id} event={{ ...event, title: "" }} />
          ))}
          {seen && <small class="seen-by">{seen_by ? t("Seen by {0}", seen_by) : t("Seen")}</small>}
        </span>
        <span class="incident-facts">
          <span>
            <b>
              {(card.unusual || isImportant(card)) && `${formatDate(Date.parse(card.start))}, `}
              {describeTime(card)}
            </b>{" "}
            <span class="incident-classes">
              <Icon aria-hidden="true" style={{ color: `var(--${classFamily(label)})` }} /> {what}
            </span>
          </span>{" "}
          <span class="dim">{place}</span>
          {best!.plate && <PlateLabel {...best!} />}
          {best!.face === "not_seen" && card.classes.every(({ events }) => events === 1) && <FaceLabel {...best!} />}
          <Reading description={card.description} />
          <Reasons importance={card.importance} />
          {card.unusual && (
            <small class="reason">
              <Sparkles aria-hidden="true" /> {card.unusual}
            </small>
          )}
        </span>
      </a>
      <Story clauses={card.story} onOpen={() => seen || mark(card, true)} />
      <Actions {...given} title={`${describeTime(card)} · ${what} · ${place}`} />
    </article>
  );
}

function Actions({ card, scope, mark, leave, title }: Given & { title: string }) {
  const { session } = useShared();
  const { seen } = markOf(card);
  const best = card.pictures[0]!;
  const count = card.classes.reduce((sum, { events }) => sum + events, 0);
  const operated = card.cameras.filter((camera) => operates(session, camera));
  const clip = [Date.parse(card.start) - CLIP_MARGIN_MS, Date.parse(card.end) + CLIP_MARGIN_MS].map(iso);
  const unfold = () => openDialog(title, <IncidentEvents incident={card.id} {...{ scope, seen, leave }} />);
  return (
    <div class="incident-actions">
      {count > 1 && (
        <button
          class="with-icon unfold"
          aria-label={t("{0} events", count)}
          title={t("{0} events", count)}
          onClick={unfold}
        >
          <Layers aria-hidden="true" />
          {count}
        </button>
      )}
      {count === 1 && <CorrectButtons event={best} />}
      {canFollow(best) && (
        <IconButton class="follow-it" icon={Route} label={t("Follow")} href={`#/follow/${best.id}`} />
      )}
      {!!operated.length && (
        <IconButton
          icon={Scissors}
          label={t("Save a clip")}
          href={`${playerLink(operated, card.start)}&clip=${clip}`}
        />
      )}
      <IconButton
        class="mark-it"
        icon={Check}
        label={t("Mark as seen")}
        pressed={seen}
        onClick={() => mark(card, !seen)}
      />
    </div>
  );
}
