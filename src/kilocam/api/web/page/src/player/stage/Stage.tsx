// The picture of the player, with its zoom and what is drawn on it.
import { ZoomOut } from "lucide-preact";
import { snapshotUrl } from "../../api";
import { t } from "../../i18n";
import { placeIn, useGestures, wheelFactor } from "../gestures";
import { LatestPicture } from "../LatestPicture";
import { ObjectBoxes } from "../objects/ObjectBoxes";
import { RulesOverlay } from "../../rules/RulesOverlay";
import { useStreamChoice } from "../streamChoice";
import { Player } from "../usePlayer";
import { AreaBox } from "./AreaBox";
import { CENTRE, DIRECTIONS } from "./usePictureZoom";
import { Videos } from "./Videos";
import { formatTimeSpan } from "../../format";
import { isErased } from "../timeline/footage";
import "./stage.css";

const HINT_MS = 4000;

type Props = { player: Player; listed: boolean; onTap: () => void };

function useZoomHandlers({ zoom, rules, isDrawing }: Player, onTap: () => void) {
  const gestures = useGestures({ onTap, onMove: zoom.move });
  const onWheel = (event: WheelEvent) => {
    if (!zoom.isZoomed && event.deltaY >= 0 && !event.ctrlKey) return; // the page scrolls
    event.preventDefault();
    zoom.enlarge(wheelFactor(event), placeIn(event.currentTarget, event));
  };
  const onDblClick = (event: MouseEvent) =>
    zoom.isZoomed ? zoom.reset() : zoom.enlarge(3, placeIn(event.currentTarget, event));
  const onKeyDown = (event: KeyboardEvent) => {
    const step = zoom.isZoomed && DIRECTIONS[event.key];
    if (!step) return;
    event.preventDefault();
    zoom.move({ x: CENTRE.x + step.x / 10, y: CENTRE.y + step.y / 10 }, CENTRE, 1);
  };
  return rules.draft || isDrawing ? { onWheel } : { ...gestures, onWheel, onDblClick, onKeyDown };
}

export function Stage({ player, listed, onTap }: Props) {
  const { ids, several, zoom, video, rules, area, isDrawing, explains } = player;
  const { scrubbed } = player.playback;
  // Rules and boxes belong to the main stream, and the sub stream may show another part.
  const isSub = video.sub && !zoom.isZoomed && !area && !isDrawing && !explains && !rules.draft;
  const isReduced = isSub || (video.saves && !zoom.isZoomed);
  useStreamChoice(ids, isSub ? "sub" : isReduced ? undefined : "main");
  const columns = Math.ceil(Math.sqrt(ids.length));
  return (
    <div class="player-stage" style={{ "--columns": columns }} data-testid="stage" data-zoom={zoom.scale}>
      <div
        class={zoom.isZoomed ? "stage-window zoomed" : "stage-window"}
        role="group"
        tabIndex={0}
        aria-label={t("Video. Z and X zoom, and then the arrow keys move it.")}
        {...useZoomHandlers(player, onTap)}
      >
        <div
          class={several ? "stage-grid named" : "stage-grid"}
          style={{ "--scale": String(zoom.scale), left: `${zoom.left * 100}%`, top: `${zoom.top * 100}%` }}
        >
          <Videos key={`${isSub} ${isReduced} ${video.fetches}`} {...{ player, listed, isReduced }} />
          {scrubbed !== null && (
            <div class="stage-scrub">
              {ids.map((id) => (
                <LatestPicture key={id} url={snapshotUrl(id, scrubbed, zoom.isZoomed ? undefined : 960)} />
              ))}
            </div>
          )}
          {!several && !isSub && rules.fitPicture && <RulesOverlay {...rules} />}
          {!isSub && scrubbed === null && !rules.draft && <ObjectBoxes player={player} />}
          {(area || isDrawing) && !rules.draft && <AreaBox key={isDrawing} player={player} />}
        </div>
      </div>
      {isDrawing && <p class="stage-hint">{t("Drag a box to see who passed there")}</p>}
      {!isDrawing && !several && <ErasedHint player={player} />}
      {zoom.isZoomed && (
        <button class="with-icon stage-zoom" title={t("Show the whole picture")} onClick={zoom.reset}>
          <ZoomOut aria-hidden="true" /> {zoom.scale.toFixed(1)}×
          <span class="visually-hidden">{t("Show the whole picture")}</span>
        </button>
      )}
    </div>
  );
}

/** The video skips a gap, so the hint stays for some seconds after it. */
function ErasedHint({ player: { footage, playback } }: { player: Player }) {
  const at = playback.scrubbed ?? playback.now;
  const erased = footage.data?.[0]?.gaps.filter(isErased).map(({ start, end }) => [Date.parse(start), Date.parse(end)] as const);
  const span = erased?.find(([from, to]) => from <= at && at < to + HINT_MS);
  return span && !playback.isLive ? <p class="stage-hint">{t("Erased: {0}", formatTimeSpan(...span))}</p> : null;
}
