// An event as a tile: its picture, which plays in place, and what was read, said or told of it.
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import { Box, EventFields, withQuality } from "../api";
import { avoidH265, withH265 } from "../h265";
import { formatMoment } from "../format";
import { keepFootage } from "../evidence/KeepFootage";
import { operates, useCameraName, useShared } from "../session";
import { t } from "../i18n";
import { PlateFields, PlateLabel } from "./PlateLabel";

const RETRY_MS = [1000, 5000, 30_000]; // a picture may fail because the server is busy or restarts

export type Card = {
  id: string;
  camera: string;
  title: string;
  start: string;
  box: Box | null; // what was said has no place in the picture
  quote: string;
  isForeignSpeech: boolean;
  description: string;
  author: string; // the model that wrote it
  byCamera: boolean; // the camera's own detection
  plate: PlateFields;
  picture: string;
  clip: string;
  likeness: number | null; // to the one that was asked about
  remark?: string; // why it is shown
  beside: Card[]; // others that were found of the same incident
};

export const card = (id: string, shown: EventFields & PlateFields, likeness: number | null = null): Card => ({
  id,
  camera: shown.camera,
  title: shown.title,
  start: shown.start,
  box: shown.box[2] < 1 || shown.box[3] < 1 ? shown.box : null,
  quote: shown.text[0] ?? "",
  isForeignSpeech: (shown.class ?? shown.kind) === "speech" && !shown.text.length,
  description: shown.description,
  author: shown.described_by,
  byCamera: shown.source === "camera",
  plate: { plate: shown.plate, known_plates: shown.known_plates, plate_match: shown.plate_match },
  picture: shown.snapshot_url,
  clip: shown.clip_url,
  likeness,
  beside: [],
});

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
  findLike?: (card: Card) => void;
  findRoute?: (card: Card) => void;
  opened?: boolean; // the others of its incident are shown
  reviewed?: boolean;
  review?: (ids: string[], reviewed: boolean) => void;
  open?: (id: string) => void;
};

export function EventCard(props: Playable) {
  const { card, playing, play, findLike, findRoute, opened, open, reviewed, review } = props;
  const { session } = useShared();
  const title = withoutPlace(card, useCameraName());
  const isObject = !card.quote && !card.isForeignSpeech;
  const keep = () => {
    const span = new URL(card.clip, location.href).searchParams;
    keepFootage({
      cameras: [card.camera],
      event: card.id,
      from: Date.parse(span.get("from")!),
      to: Date.parse(span.get("to")!),
    });
  };
  const [come, setCome] = useState(false); // before, a box would be drawn on nothing
  const [attempt, setAttempt] = useState(0); // at loading the picture
  const request = `${attempt} ${card.picture}`;
  const [failedRequest, setFailedRequest] = useState("");
  const retry = () => {
    setCome(false);
    setFailedRequest(request);
    if (attempt < RETRY_MS.length) setTimeout(() => setAttempt(attempt + 1), RETRY_MS[attempt]);
  };
  const video = useRef<HTMLVideoElement>(null);
  useEffect(() => {
    // With sound only because somebody asked for it; where it does not start, the controls do.
    if (playing) void video.current?.play().catch(() => undefined);
  }, [playing]);
  return (
    <article class={reviewed && !playing ? "tile reviewed" : "tile"} data-testid="event">
      <div class="picture">
        {playing ? (
          <video
            ref={video}
            data-testid="clip"
            src={withH265(withQuality(card.clip))}
            muted={card.box !== null}
            controls
            playsInline
            onEnded={() => play("")}
            onError={() => {
              avoidH265();
              play("");
            }}
          />
        ) : (
          <button
            class={come ? "frame" : "frame awaited"}
            aria-label={t("Play {0}", title)}
            onClick={() => play(card.id)}
          >
            {failedRequest === request ? (
              <span class="veil">{t("No picture")}</span>
            ) : (
              <img
                src={`${card.picture}&width=480`}
                alt={title}
                loading="lazy"
                onLoad={() => setCome(true)}
                onError={retry}
              />
            )}
            {come && card.box && <span class="box" style={place(card.box)} />}
            <span class="play" aria-hidden="true">
              ▶
            </span>
          </button>
        )}
      </div>
      <b class="title">{card.quote ? title.split(/ ["(]/)[0] : title}</b>
      <PlateLabel {...card.plate} />
      {card.byCamera && <small class="title dim">{t("Detected by the camera")}</small>}
      {card.isForeignSpeech && <small class="title dim">{t("No transcript. Play it to listen.")}</small>}
      {card.remark && <small class="title dim">{card.remark}</small>}
      {card.quote && <Text text={card.quote} author="" />}
      {card.description && <Text text={card.description} author={card.author} />}
      <footer>
        <a href={`#/camera/${card.camera}?at=${card.start}`}>
          {useCameraName()(card.camera)} · {formatMoment(Date.parse(card.start))}
        </a>
        {card.likeness !== null && (
          <span class="likeness" title={t("1: the same picture, 0: as unlike as any two")}>
            {card.likeness.toFixed(2)}
          </span>
        )}
        {open && !!card.beside.length && (
          <button
            class="similar"
            title={t("Found of the same incident")}
            aria-expanded={opened}
            onClick={() => open(opened ? "" : card.id)}
          >
            {opened ? t("Less") : t("{0} more", card.beside.length)}
          </button>
        )}
        {findLike && isObject && (
          <button class="similar" title={t("What looks like it")} onClick={() => findLike(card)}>
            {t("Similar")}
          </button>
        )}
      </footer>
      <div class="bar actions">
        {review && (
          <button class="similar" aria-pressed={!!reviewed} onClick={() => review([card.id], !reviewed)}>
            {t("Reviewed")}
          </button>
        )}
        {operates(session, card.camera) && (
          <button class="similar" onClick={keep}>
            {t("Keep")}
          </button>
        )}
        {findRoute && isObject && (
          <button class="similar" title={t("Where it was before and after")} onClick={() => findRoute(card)}>
            {t("Route")}
          </button>
        )}
      </div>
    </article>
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

function place([x, y, width, height]: Box): Record<string, string> {
  const share = (part: number) => `${100 * part}%`;
  return { left: share(x), top: share(y), width: share(width), height: share(height) };
}
