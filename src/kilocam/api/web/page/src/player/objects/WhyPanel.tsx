// "Why?": which pictures were looked at, what they showed, and why no event opened.
import { ChevronLeft, ChevronRight, X } from "lucide-preact";
import { formatTenth } from "../../format";
import { t } from "../../i18n";
import { hasOnlyStills } from "../../live/LiveView";
import { IconButton } from "../../ui/IconButton";
import { placeIn } from "../gestures";
import { colourOf, nameOfClass } from "../timeline/timelineEvents";
import { contains, shareOf, timeAt } from "../timeline/useShownPeriod";
import { Player } from "../usePlayer";
import { explainGapBefore, explainPicture, explainVerdict, explainWindow, formatScore, hasEvent } from "./reasons";
import { sightAt } from "./tracks";
import { Details, Picture, SAME_PICTURE_MS, pictureAt, windowAt } from "./useAnalysisDetails";
import "./objects.css";

const HALF_STRIP_MS = 8000;
const SNAP_MS = 500; // a tap so near a picture means it
const INTO_PICTURE_MS = 15;

type Props = { player: Player; details: Details };

export function WhyPanel({ player }: { player: Player }) {
  const { playback, camera } = player;
  const { data: [details] = [], trouble } = player.details;
  const note = playback.isLive
    ? t("Pause, or choose a moment on the timeline.")
    : camera && hasOnlyStills(camera) && t("Its site does not share these details (edge.allow).");
  return (
    <section class="card why-panel" aria-label={t("Why?")} data-testid="why">
      <div class="panel-title">
        <h2>{t("What analysis saw")}</h2>
        <IconButton icon={X} label={t("Close")} onClick={player.toggleWhy} />
      </div>
      {trouble && <p class="trouble">{trouble.message}</p>}
      {note ? (
        <p class="dim">{note}</p>
      ) : details && contains(details, playback.now) ? (
        <>
          <PictureStrip {...{ player, details }} />
          <Explanation {...{ player, details }} />
        </>
      ) : (
        !trouble && <p class="dim">{t("Loading…")}</p>
      )}
    </section>
  );
}

const kindOf = ({ boxes, motion }: Picture): string =>
  boxes.some(hasEvent) ? "event" : boxes.length || motion.length ? "motion" : "quiet";

/** A tick for each picture near the playhead, which stands in the middle. */
function PictureStrip({ player: { playback }, details }: Props) {
  const { now, pauseAt } = playback;
  const period = { from: now - HALF_STRIP_MS, to: now + HALF_STRIP_MS };
  const percent = (at: number) => 100 * shareOf(period, at);
  const show = (picture: Picture) => pauseAt(picture.at + INTO_PICTURE_MS);
  const previous = details.pictures.filter(({ at }) => at <= now - SAME_PICTURE_MS).at(-1);
  const next = details.pictures.find(({ at }) => at >= now + SAME_PICTURE_MS - INTO_PICTURE_MS);
  const tap = (event: MouseEvent) => {
    const at = timeAt(period, placeIn(event.currentTarget, event).x);
    const [nearest] = [...details.pictures].sort((a, b) => Math.abs(a.at - at) - Math.abs(b.at - at));
    if (nearest && Math.abs(nearest.at - at) < SNAP_MS) show(nearest);
    else pauseAt(at);
  };
  return (
    <div class="why-steps">
      <IconButton icon={ChevronLeft} label={t("Previous analysed picture")} disabled={!previous} onClick={() => show(previous!)} />
      <div class="why-strip" title={t("Each tick is a picture that was looked at.")} onClick={tap}>
        {details.windows.map(({ from, to, outcome }) => (
          <div key={from} data-outcome={outcome} style={{ left: `${percent(from)}%`, right: `${100 - percent(to)}%` }} />
        ))}
        {details.pictures
          .filter(({ at }) => contains(period, at))
          .map((each) => (
            <span key={each.at} data-testid="why-tick" data-kind={kindOf(each)} style={{ left: `${percent(each.at)}%` }} />
          ))}
      </div>
      <IconButton icon={ChevronRight} label={t("Next analysed picture")} disabled={!next} onClick={() => show(next!)} />
    </div>
  );
}

function Explanation({ player: { playback, footage }, details }: Props) {
  const { now, paused } = playback;
  const picture = pictureAt(details, now);
  const gap = explainGapBefore(now, footage.data?.[0]);
  const isTracked = !picture?.boxes.some(hasEvent) && details.tracks.some((track) => sightAt(track, now));
  return (
    <div class={paused ? "why-words" : "why-words playing"} role="status" aria-live={paused ? "polite" : "off"} tabIndex={0}>
      <p data-testid="why-reason">
        <b>{picture ? explainPicture(picture) : explainWindow(windowAt(details, now), now, footage.data?.[0])}</b>
      </p>
      {gap && <p data-testid="why-gap">{gap}</p>}
      {picture && (
        <>
          <p class="dim">{describeTime(picture, now)}</p>
          <ol>
            {picture.boxes.map((each, n) => (
              <li data-testid="why-box">
                <b style={{ color: hasEvent(each) ? `var(--${colourOf(each.class)})` : "" }}>
                  {n + 1} · {nameOfClass(each.class)} {formatScore(each.score)}
                </b>{" "}
                {explainVerdict(each.verdict)}
              </li>
            ))}
          </ol>
        </>
      )}
      {isTracked && <p>{t("Other pictures have given the marked object an event.")}</p>}
      {details.masked && <p class="dim">{t("Whatever touches a mask is left out.")}</p>}
    </div>
  );
}

function describeTime({ at }: Picture, now: number): string {
  const time = formatTenth(at);
  return Math.abs(at - now) < SAME_PICTURE_MS ? t("Picture of {0}", time) : t("Nearest analysed picture: {0}", time);
}
