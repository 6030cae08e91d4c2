// An event as a card: its picture, which plays in place, and its text, transcript or caption.
import { Scissors, Check, Images, Route } from "lucide-preact";
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import { EventFields, api, withQuality } from "../api";
import { CorrectButtons } from "../corrections/CorrectButtons";
import { EventPicture } from "./EventPicture";
import { FaceLabel } from "../people/FaceLabel";
import { IconButton } from "../ui/IconButton";
import { PlateFields, PlateLabel } from "./PlateLabel";
import { Recognised, describeRecognised } from "./recognised";
import { attempt } from "../ui/Dialog";
import { avoidH265, withH265 } from "../h265";
import { classFamily, classIcon, className } from "../ui/classes";
import { formatWhen } from "../format";
import { keepFootage } from "../evidence/KeepFootage";
import { operates, useCameraName, useShared } from "../session";
import { t } from "../i18n";
import { linkToEvent } from "../player/address";
import { undoCorrection, useCorrections } from "../corrections/changes";
import "./search.css";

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

type Shown = Omit<EventFields, "box"> & PlateFields & Recognised & { box: number[]; colours?: string[]; near_match?: boolean };
export type Card = Shown & {
  id: string;
  likeness: number | null; // to the one that was asked about
  remark?: string; // why it is shown
  beside: Card[]; // others that were found of the same incident
};

export function card(id: string, shown: Shown, likeness: number | null = null): Card {
  return { ...shown, id, likeness, beside: [] };
}

export const eventIds = (card: Card): string[] => [card, ...card.beside].map(({ id }) => id);

/** Speech, sounds and faults have no place in the picture. */
const hasPlace = ({ box }: Pick<Card, "box">): boolean => box[2]! < 1 || box[3]! < 1;

/** A title without its camera, which is named beside it. The server's titles end with a word such as
 * "at" or "bei", and its name or id. */
export function withoutPlace(
  { title, camera }: { title: string; camera: string },
  nameOf: (id: string) => string,
): string {
  const place = [nameOf(camera), camera].map((each) => ` ${each}`).find((each) => title.endsWith(each));
  return place ? title.slice(0, -place.length).replace(/ \S+$/, "") : title;
}

type Playable = {
  card: Card;
  playing: boolean;
  play: (id: string) => void;
  words?: string; // of the search; the player shows their hits in its timeline
  opened?: boolean; // the others of its incident are shown
  open?: (id: string) => void;
  seen?: string[];
  markSeen?: (ids: string[], seen: boolean) => void;
};

/** A list of results holds still, so the card itself shows a correction. */
export function EventCard(given: Playable) {
  const { card, opened, open } = given;
  const label = useCorrections().get(card.id);
  if (label !== null) return <PlayableCard {...given} card={label ? { ...card, class: label } : card} />;
  return (
    <article class="card event-card dismissed">
      {t("Dismissed")}
      <button onClick={attempt(() => undoCorrection(card))}>{t("Undo")}</button>
      {open && !opened && !!card.beside.length && (
        <button onClick={() => open(card.id)}>{t("{0} more", card.beside.length)}</button>
      )}
    </article>
  );
}

function PlayableCard({ card, playing, play, words, opened, open, seen, markSeen }: Playable) {
  const nameOf = useCameraName();
  const [quote] = card.sound ? [] : card.text;
  // Only the server has names for faults.
  const title =
    card.class && card.source !== "health"
      ? describeRecognised(card) || className(card.class)
      : withoutPlace(card, nameOf).split(/ ["(]/)[0]!;
  const ids = opened ? [card.id] : eventIds(card);
  const isSeen = ids.every((id) => seen?.includes(id));
  return (
    <article class={`card event-card ${isSeen && !playing ? "seen" : ""}`} data-testid="event">
      <div class="picture">
        {playing ? (
          <Clip card={card} stop={() => play("")} />
        ) : (
          <button class="play-event" onClick={() => play(card.id)}>
            <span class="visually-hidden">{t("Play {0}", title)}</span>
            <EventPicture event={card} />
          </button>
        )}
        {card.likeness !== null && (
          <span class="likeness" title={t("1: the same picture, 0: as unlike as any two")}>
            {card.likeness.toFixed(2)}
          </span>
        )}
        {open && !!card.beside.length && (
          <button
            class="chip"
            title={t("Found of the same incident")}
            aria-expanded={opened}
            onClick={() => open(opened ? "" : card.id)}
          >
            {opened ? t("Less") : t("{0} more", card.beside.length)}
          </button>
        )}
      </div>
      <Facts {...{ card, title, words }} />
      {quote && <Text text={quote} author="" />}
      {card.description && <Text text={card.description} author={card.described_by} />}
      <div class="event-actions">
        <Actions card={card} />
        {markSeen && (
          <IconButton
            icon={Check}
            label={t("Mark as seen")}
            pressed={isSeen}
            onClick={() => markSeen(ids, !isSeen)}
          />
        )}
      </div>
    </article>
  );
}

function Facts({ card, title, words }: { card: Card; title: string; words?: string }) {
  const { camera, start, class: label = "", colours = [] } = card;
  const Icon = classIcon(label);
  return (
    <footer>
      <a href={`${linkToEvent(card)}${words ? `&q=${encodeURIComponent(words)}` : ""}`}>
        <strong>{formatWhen(Date.parse(start))}</strong>
        <span class="dim separator"> · </span>
        <span class="dim">{useCameraName()(camera)}</span>
      </a>
      <div class="event-class">
        <Icon aria-hidden="true" style={{ color: `var(--${classFamily(label)})` }} />
        <b>{title}</b>
        {colours.map((color) => (
          <i key={color} role="img" title={COLOURS[color] ?? color} style={{ color }} />
        ))}
      </div>
      <PlateLabel {...card} />
      <FaceLabel {...card} />
      {card.state_box && <small>{t("Seen until {0}", formatWhen(Date.parse(card.end)))}</small>}
      {card.source === "camera" && <small>{t("Detected by the camera")}</small>}
      {card.source === "external" && <small>{t("Reported by another system")}</small>}
      {label === "speech" && !card.text.length && <small>{t("No transcript. Play it to listen.")}</small>}
      {card.near_match && <small>{t("Near match: one word may be misheard")}</small>}
      {card.remark && <small>{card.remark}</small>}
    </footer>
  );
}

function Actions({ card }: { card: Card }) {
  const { session } = useShared();
  const isObject = hasPlace(card) && !card.text.length && !card.state;
  const showPerson = async () => location.assign(linkToEvent(await api("get_event", { id: card.person_event! })));
  const save = () => {
    const span = new URL(card.clip_url, location.href).searchParams;
    const [from, to] = [Date.parse(span.get("from")!), Date.parse(span.get("to")!)];
    keepFootage({ cameras: [card.camera], event: card.id, from, to });
  };
  return (
    <>
      {isObject && <IconButton icon={Route} label={t("Follow")} href={`#/follow/${card.id}`} />}
      {isObject && <IconButton icon={Images} label={t("Similar")} href={`#/search?like=${card.id}`} />}
      {card.person_event && <IconButton icon={classIcon("person")} label={t("Who was there")} onClick={attempt(showPerson)} />}
      {operates(session, card.camera) && (
        <IconButton icon={Scissors} label={t("Save a clip")} onClick={save} />
      )}
      <CorrectButtons event={card} />
    </>
  );
}

export function Clip({ card, stop }: { card: Pick<Card, "box" | "clip_url">; stop: () => void }) {
  const video = useRef<HTMLVideoElement>(null);
  // With sound only because somebody asked for it; where it does not start, the controls do.
  useEffect(() => void video.current?.play().catch(() => undefined), []);
  return (
    <video
      ref={video}
      data-testid="clip"
      src={withH265(withQuality(card.clip_url))}
      muted={hasPlace(card)}
      controls
      playsInline
      onEnded={stop}
      onError={() => {
        avoidH265();
        stop();
      }}
    />
  );
}

/** Three lines of what was said, read, or is told by a model; a longer text can be opened. */
function Text({ text, author }: { text: string; author: string }) {
  const [open, setOpen] = useState(false);
  const [long, setLong] = useState(false);
  const lines = useRef<HTMLParagraphElement>(null);
  // At once: an observer that still looks when the text is open would find it short.
  useLayoutEffect(() => {
    if (open) return;
    const observer = new ResizeObserver(() => {
      const { scrollHeight, clientHeight } = lines.current!;
      setLong(scrollHeight > clientHeight + 1);
    });
    observer.observe(lines.current!);
    return () => observer.disconnect();
  }, [open, text]);
  return (
    <div class="text">
      <p ref={lines} class={open ? "" : "short"}>
        {author ? text : <q>{text}</q>}
      </p>
      {(author || long) && (
        <div class="below">
          {author && <small>{t("Described by {0} from one picture; it may be wrong", author)}</small>}
          {long && (
            <button aria-expanded={open} onClick={() => setOpen(!open)}>
              {open ? t("Less") : t("More")}
            </button>
          )}
        </div>
      )}
    </div>
  );
}
