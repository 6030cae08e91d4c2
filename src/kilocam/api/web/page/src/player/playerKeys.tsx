// The keys of the player, and their list for the user.
import { t } from "../i18n";
import { openDialog } from "../ui/Dialog";
import { useKeys } from "../ui/useKeys";
import { Player } from "./usePlayer";

const HELP: [string[], string][] = [
  [[t("Space bar")], t("Pause")],
  [["←", "→"], t("10 seconds back or forward; with shift a minute")],
  [[",", "."], t("Previous or next frame")],
  [["p", "n"], t("Previous or next event")],
  [["1", "2", "3"], t("Speed")],
  [["+", "-"], t("Zoom the timeline")],
  [["z", "x"], t("Zoom the picture")],
  [["b"], t("Who passed here?")],
  [["o"], t("Mark all objects")],
  [["w"], t("Why?")],
  [["c"], t("Save a clip")],
  [["f"], t("Full screen")],
  [["l"], t("Live")],
  [["Esc"], t("Cancel, or back to all cameras")],
];

export const showKeys = (): void =>
  openDialog(
    t("Keys"),
    <dl class="player-facts">
      {HELP.map(([keys, text]) => [
        <dt>
          {keys.map((key) => (
            <kbd>{key}</kbd>
          ))}
        </dt>,
        <dd>{text}</dd>,
      ])}
    </dl>,
  );

export function toggleFullScreen(): void {
  if (document.fullscreenElement) void document.exitFullscreen();
  else if (document.fullscreenEnabled) void document.querySelector(".player-view")?.requestFullscreen();
}

function cancel({ rules, area, isDrawing, clip, zoom, toggleArea, toggleClip, explains, toggleWhy }: Player): void {
  if (rules.draft) rules.draw(null);
  else if (clip) toggleClip();
  else if (area || isDrawing) toggleArea();
  else if (zoom.isZoomed) zoom.reset();
  else if (explains) toggleWhy();
  else location.hash = "#/";
}

export function usePlayerKeys(player: Player): void {
  const { playback, shown, jumps, zoom } = player;
  const enlarge = (factor: number) => {
    zoom.enlarge(factor);
    document.querySelector<HTMLElement>(".stage-window:not(:focus-within)")?.focus();
  };
  useKeys({
    ArrowLeft: (far) => playback.seek(playback.now - (far ? 60_000 : 10_000)),
    ArrowRight: (far) => playback.seek(playback.now + (far ? 60_000 : 10_000)),
    " ": playback.togglePause,
    ",": () => playback.step(-1),
    ".": () => playback.step(1),
    p: jumps.previous,
    n: jumps.next,
    "1": () => playback.setSpeed(1),
    "2": () => playback.setSpeed(4),
    "3": () => playback.setSpeed(16),
    "+": () => shown.setSpan(shown.span / 2),
    "-": () => shown.setSpan(shown.span * 2),
    z: () => enlarge(1.5),
    x: () => enlarge(1 / 1.5),
    b: player.toggleArea,
    o: player.toggleObjects,
    w: player.toggleWhy,
    c: player.toggleClip,
    f: toggleFullScreen,
    l: playback.goLive,
    "?": showKeys,
    Escape: () => cancel(player),
  });
}
