// The buttons below the timeline.
import { useMemo } from "preact/hooks";
import * as icons from "lucide-preact";
import { formatClock, formatDate, fromInput, toInput, zoneLabel, zoneName } from "../format";
import { t } from "../i18n";
import { closeDialog, openDialog } from "../ui/Dialog";
import { Field, Form } from "../ui/Form";
import { IconButton } from "../ui/IconButton";
import { Menu } from "../ui/Menu";
import { toggleFullScreen } from "./playerKeys";
import { Playback } from "./usePlayback";
import { Player } from "./usePlayer";

const SPANS_MIN = [2, 10, 60, 360, 1440, 10_080];
const SPEEDS = [0.25, 0.5, 1, 2, 4, 8, 16];

function formatSpan(minutes: number): string {
  if (minutes >= 2880) return t("{0} days", Math.round(minutes / 1440));
  return minutes >= 60 ? `${Math.round(minutes / 60)} h` : `${Math.round(minutes)} min`;
}

export function PlayerBar({ player }: { player: Player }) {
  const { playback, video, shown, film, imported } = player;
  const lit = playback.isLive && video.playsLive;
  return (
    <div class="player-bar">
      <div class="player-clock">
        {imported ? (
          <IconButton
            icon={icons.ArrowLeftToLine}
            label={t("From the start")}
            onClick={() => playback.seek(film?.from ?? Date.parse(imported.start))}
          />
        ) : (
          <button
            class={lit ? "live on" : "live"}
            data-testid="go-live"
            aria-pressed={lit}
            onClick={playback.goLive}
          >
            <i /> {t("Live")}
          </button>
        )}
        <Moment playback={playback} />
      </div>
      <Transport player={player} />
      <div class="player-span" role="group" aria-label={t("Zoom the timeline")}>
        <Menu icon={icons.MoveHorizontal} label={formatSpan(shown.span / 60_000)} showLabel>
          {SPANS_MIN.map((minutes) => (
            <button
              key={minutes}
              aria-pressed={shown.span === minutes * 60_000}
              onClick={() => shown.setSpan(minutes * 60_000)}
            >
              {formatSpan(minutes)}
            </button>
          ))}
        </Menu>
      </div>
      <div class="player-options">
        <select
          aria-label={t("Speed of the video")}
          disabled={playback.isLive}
          value={playback.speed}
          onInput={(event) => playback.setSpeed(+event.currentTarget.value)}
        >
          {SPEEDS.map((speed) => (
            <option key={speed} value={speed}>{`${speed}×`}</option>
          ))}
        </select>
        <IconButton
          icon={video.sound ? icons.Volume2 : icons.VolumeX}
          label={t("Sound")}
          pressed={video.sound}
          onClick={() => video.change({ sound: !video.sound })}
        />
        {document.fullscreenEnabled && (
          <IconButton icon={icons.Maximize} label={t("Full screen")} onClick={toggleFullScreen} />
        )}
      </div>
    </div>
  );
}

/** In a pause, the buttons beside it step by one frame. */
function Transport({ player: { playback, jumps } }: { player: Player }) {
  const { isLive, paused, now, seek, step } = playback;
  return (
    <div class="player-transport">
      <IconButton icon={icons.SkipBack} label={t("Previous event")} onClick={jumps.previous} />
      {paused ? (
        <IconButton icon={icons.ChevronLeft} label={t("Previous frame")} onClick={() => step(-1)} />
      ) : (
        <IconButton icon={icons.RotateCcw} label={t("10 seconds back")} onClick={() => seek(now - 10_000)} />
      )}
      <IconButton
        icon={paused ? icons.Play : icons.Pause}
        label={paused ? t("Play") : t("Pause")}
        class="pause"
        data-testid="pause"
        onClick={playback.togglePause}
      />
      {paused ? (
        <IconButton icon={icons.ChevronRight} label={t("Next frame")} onClick={() => step(1)} />
      ) : (
        <IconButton
          icon={icons.RotateCw}
          label={t("10 seconds forward")}
          disabled={isLive}
          onClick={() => seek(now + 10_000)}
        />
      )}
      <IconButton icon={icons.SkipForward} label={t("Next event")} disabled={isLive} onClick={jumps.next} />
    </div>
  );
}

function Moment({ playback }: { playback: Playback }) {
  const at = playback.scrubbed ?? playback.now;
  const [date, zone] = useMemo(() => [formatDate(at), zoneName(at)], [Math.floor(at / 60_000)]);
  return (
    <button title={t("Go to…")} onClick={() => chooseMoment(playback)}>
      <span class="visually-hidden">{t("Go to…")}</span>
      <time data-testid="moment" data-now={Math.round(at)}>
        <small>{date}</small> {formatClock(at)} <small>{zone}</small>
      </time>
    </button>
  );
}

const chooseMoment = ({ now, seek }: Playback) =>
  openDialog(
    t("Go to…"),
    <Form
      submit={t("Show it")}
      onSubmit={async ({ text }) => {
        seek(fromInput(text("at"), now));
        closeDialog();
      }}
    >
      <Field
        name="at"
        label={t("Date and time")}
        type="datetime-local"
        step={1}
        initial={toInput(now)}
        hint={zoneLabel()}
        required
      />
    </Form>,
  );
