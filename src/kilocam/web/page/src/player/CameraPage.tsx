// The player: up to nine cameras, live or at a moment of the past, above their timeline.
import { useEffect, useLayoutEffect, useState } from "preact/hooks";
import { Camera, clipUrl, iso, snapshotUrl, timelapseUrl } from "../api";
import { CameraControls } from "../controls/CameraControls";
import { AwayFootage } from "./AwayFootage";
import { CameraFaults } from "./CameraFaults";
import { FetchFromSite } from "./FetchFromSite";
import {
  FullScreenButton,
  SnapshotView,
  LiveVideo,
  CameraStateLabel,
  PicturePlaceholder,
  isAtSite,
  reasonOf,
  isRecording,
} from "../live/LiveView";
import { closeDialog, openDialog } from "../ui/Dialog";
import { Choices, Field, Form, cameraOptions } from "../ui/Form";
import { keepFootage } from "../evidence/KeepFootage";
import { RecordedVideo, ScrubPreview } from "./RecordedVideo";
import { setQuery } from "../route";
import { operates, useCameraName, useShared } from "../session";
import { SubStreamOffer } from "./SubStreamOffer";
import { SyncedVideos } from "./SyncedVideos";
import { useKeys } from "../ui/useKeys";
import { RulesOverlay, RulesEditor, useRules } from "./RulesEditor";
import { DataSaverButton, isDataSaverOn } from "../ui/DataSaver";
import { SubStreamButton, isSubStreamChosen } from "../ui/SubStream";
import { GapList, FootageTimeline, useFootage } from "./FootageTimeline";
import { formatClock, formatDay, fromInput, toInput, zoneName, zoneLabel } from "../format";
import { t } from "../i18n";

const DAY_MS = 86_400_000;

const SPANS: [string, number][] = [
  ["10 min", 600_000],
  ["1 h", 3_600_000],
  ["6 h", 21_600_000],
  ["24 h", 86_400_000],
];
const SPEEDS = [0.25, 1, 4, 16];
const MAX_CAMERAS = 9;
const LEAST_SPAN = 30_000;
const MOST_SPAN = 7 * 86_400_000;
const NOW_SHARE = 0.97; // live: the newest moment stands a little inside the strip

const SPAN = 600_000; // shown at first

type Window = { from: number; to: number };

const around = (at: number): Window => ({ from: at - SPAN / 4, to: at + (SPAN * 3) / 4 });

const live = (span: number): Window => {
  const now = Date.now();
  return { from: now - span * NOW_SHARE, to: now + span * (1 - NOW_SHARE) };
};

type Props = {
  id: string;
  listed: boolean; // whether the list has come, so that no `camera` means none of this name
  query: URLSearchParams; // `at`: a moment of the past; `with`: further cameras
  silentSince: number | null; // how the camera is, is as old as this
};

export const isCameraId = (text: string): boolean => /^[a-z0-9_-]+$/.test(text);

export function CameraPage({ id, query, listed, silentSince }: Props) {
  const { cameras, session } = useShared();
  const nameOf = useCameraName();
  const cameraOf = (id: string) => cameras.find((each) => each.id === id);
  const camera = cameraOf(id);
  const ids = [...new Set([id, ...(query.get("with") ?? "").split(",")])]
    .filter(isCameraId)
    .slice(0, MAX_CAMERAS);
  const several = ids.length > 1;
  const past = Date.parse(query.get("at") ?? "") || null;
  const [sound, setSound] = useState(false);
  const [window_, setWindow] = useState<Window>(() => (past === null ? live(SPAN) : around(past)));
  const [moment, setMoment] = useState<number | null>(past); // null: live
  const [seeks, setSeeks] = useState(0); // counted, because the same moment may be chosen again
  const [scrubbed, setScrubbed] = useState<number | null>(null); // while dragging
  const [now, setNow] = useState(() => past ?? Date.now()); // of the picture shown
  const [speed, setSpeed] = useState(1);
  const [paused, setPaused] = useState(false);
  const [playing, setPlaying] = useState(false); // a live picture
  const [come, setCome] = useState(0); // how often footage came from the camera's site
  const [saves, setSaves] = useState(isDataSaverOn);
  const [, setStreamChanges] = useState(0);
  const sub = isSubStreamChosen(id);
  const { from, to } = window_;
  const [footage, trouble] = useFootage(ids, from, to);
  const found = footage[0] ?? null;
  const rules = useRules(id);

  useEffect(() => {
    if (moment !== null) return;
    const timer = setInterval(() => {
      setNow(Date.now());
      setWindow((was) => live(was.to - was.from));
    }, 1000);
    return () => clearInterval(timer);
  }, [moment === null]);
  // What plays stays in sight.
  useEffect(() => {
    if (moment !== null && (now > to || now < from)) {
      const span = to - from;
      setWindow({ from: now - span / 4, to: now + (span * 3) / 4 });
    }
  }, [now]);

  useLayoutEffect(() => void (paused && setQuery({ at: iso(now) })), [paused]);

  const goLive = () => {
    setQuery({ at: "" });
    setMoment(null);
    setSpeed(1);
    setPaused(false);
    setNow(Date.now());
  };
  const seek = (at: number) => {
    setScrubbed(null);
    if (at >= Date.now() - 3000) return goLive();
    setQuery({ at: iso(at) });
    setNow(at);
    setMoment(at);
    setSeeks((was) => was + 1);
  };
  const save = (on: boolean) => {
    setSaves(on);
    if (moment !== null) setMoment(now); // the player begins anew where it was
  };
  const changeStream = () => {
    setStreamChanges((was) => was + 1);
    save(saves);
  };
  const zoom = (factor: number, around: number) =>
    setWindow((was) => {
      const span = Math.min(MOST_SPAN, Math.max(LEAST_SPAN, (was.to - was.from) * factor));
      const share = (around - was.from) / (was.to - was.from);
      return { from: around - share * span, to: around + (1 - share) * span };
    });
  const step = (frames: number) => {
    if (moment === null) return;
    setPaused(true);
    seek(now + (frames * 1000) / (Math.round(camera?.status.fps ?? 0) || 15));
  };
  const current = scrubbed ?? now;

  useKeys({
    ArrowLeft: (far) => seek(now - (far ? 60_000 : 10_000)),
    ArrowRight: (far) => seek(now + (far ? 60_000 : 10_000)),
    " ": () => (moment === null ? seek(Date.now() - 5000) : setPaused((was) => !was)),
    ",": () => step(-1),
    ".": () => step(1),
    l: goLive,
    "+": () => zoom(0.5, current),
    "-": () => zoom(2, current),
    "1": () => setSpeed(1),
    "2": () => setSpeed(4),
    "3": () => setSpeed(16),
    Escape: () => (rules.draft ? rules.draw(null) : (location.hash = "#/")),
  });

  // A camera that was removed is not listed either, but its footage is there.
  if (listed && !camera && trouble?.status === 404) return <NoCamera id={id} />;
  const lit = moment === null && playing;
  const columns = Math.ceil(Math.sqrt(ids.length));
  const playback = { seeks, speed, paused, sound, onTime: setNow, onCaughtUp: goLive };
  return (
    <section class="camera">
      <div class="bar">
        <a href="#/" class="back" aria-label={t("All cameras")}>
          ‹
        </a>
        <h1>{ids.map(nameOf).join(", ")}</h1>
        <CameraStateLabel {...{ camera, silentSince }} />
        <span class="spread" />
        {ids.every((each) => operates(session, each)) && (
          <button
            class="main"
            onClick={() => keepFootage({ cameras: ids, from: now - 30_000, to: now + 30_000 })}
          >
            {t("Keep")}
          </button>
        )}
        {cameras.length > 1 && (
          <button onClick={() => chooseCameras(cameras, ids, moment && now)}>{t("More cameras")}</button>
        )}
      </div>
      {!several && <CameraFaults camera={camera} onSeek={seek} />}
      <div
        class={several ? "stage several" : "stage"}
        style={{ "--columns": columns, "--rows": Math.ceil(ids.length / columns) }}
        data-testid="stage"
      >
        {moment === null ? (
          ids.map((each) => (
            <div key={`${each} ${saves} ${sub} ${sound}`} data-name={nameOf(each)}>
              {withoutLiveVideo(cameraOf(each), listed) || (
                <LiveVideo
                  id={each}
                  near={!saves && !sub && !sound && !several}
                  sound={sound && each === id}
                  onPlaying={each === id ? setPlaying : undefined}
                />
              )}
            </div>
          ))
        ) : several ? (
          <SyncedVideos key={`${come} ${saves} ${sub}`} at={moment} {...{ ids, footage, ...playback }} />
        ) : (
          <RecordedVideo key={`${come} ${saves} ${sub}`} at={moment} id={id} {...playback} />
        )}
        {scrubbed !== null && (
          <div class="scrub">
            {ids.map((each) => (
              <ScrubPreview key={each} id={each} at={scrubbed} />
            ))}
          </div>
        )}
        {/* Rules are drawn on the main stream, and the sub stream may show another part. */}
        {!several && !sub && <RulesOverlay {...rules} />}
      </div>
      {moment === null && !several && (
        <CameraControls id={id} isMasked={rules.rules.some((rule) => rule.kind === "mask")} />
      )}
      <FootageTimeline
        {...{ from, to, at: current, found: footage }}
        onScrub={setScrubbed}
        onSeek={seek}
        onZoom={zoom}
      />
      <div class="bar controls">
        <button class={lit ? "live on" : "live"} data-testid="go-live" aria-pressed={lit} onClick={goLive}>
          <i /> {t("Live")}
        </button>
        <button onClick={() => seek(now - 10_000)} title={t("10 seconds back")}>
          −10 s
        </button>
        <button
          disabled={moment === null}
          data-testid="pause"
          onClick={() => setPaused(!paused)}
          aria-label={paused ? t("Play") : t("Pause")}
        >
          {paused ? "▶" : "❚❚"}
        </button>
        <button disabled={moment === null} onClick={() => seek(now + 10_000)}>
          +10 s
        </button>
        <span class="choice">
          <button disabled={moment === null} aria-label={t("Previous frame")} onClick={() => step(-1)}>
            |‹
          </button>
          <button disabled={moment === null} aria-label={t("Next frame")} onClick={() => step(1)}>
            ›|
          </button>
        </span>
        <Choice
          options={SPEEDS.map((value) => [`${value}×`, value])}
          value={speed}
          disabled={moment === null}
          onChoose={setSpeed}
        />
        <time data-testid="moment" data-now={Math.round(current)}>
          <small>{formatDay(current)}</small> {formatClock(current)} <small>{zoneName(current)}</small>
        </time>
        <button onClick={() => chooseMoment(now, seek)}>{t("Go to…")}</button>
        <span class="spread" />
        <Choice
          options={SPANS}
          value={to - from}
          onChoose={(span) =>
            setWindow(moment === null ? live(span) : { from: now - span / 2, to: now + span / 2 })
          }
        />
      </div>
      <div class="bar">
        <button aria-pressed={sound} onClick={() => setSound(!sound)}>
          {t("Sound")}
        </button>
        <FullScreenButton of=".stage" />
        <DataSaverButton saves={saves} onChoose={save} />
        {camera?.record === "both" && <SubStreamButton id={id} onChoose={changeStream} />}
        <span class="spread" />
        {!several && <Downloads id={id} now={now} isLive={moment === null} />}
      </div>
      {moment !== null && (
        <FetchFromSite id={id} at={now} found={found} onHere={() => setCome((was) => was + 1)} />
      )}
      {trouble ? <p class="trouble">{trouble.message}</p> : <GapList found={found} onSeek={seek} />}
      <AwayFootage found={found} onSeek={seek} />
      {!several && camera && <SubStreamOffer key={id} camera={camera} />}
      {!several && !sub && <RulesEditor camera={id} {...rules} />}
      <p class="keys">
        {t(
          "Keys: ← → 10 s, with shift 1 min · , . one frame · space pause · 1 2 3 speed · + − zoom · l live · esc all cameras",
        )}
      </p>
    </section>
  );
}

/** The substitute for a camera that has no live video. */
function withoutLiveVideo(camera: Camera | undefined, listed: boolean) {
  if (!listed) return <PicturePlaceholder text={t("Loading…")} />;
  if (camera && isAtSite(camera)) return <SnapshotView id={camera.id} />;
  return camera && !isRecording(camera) && <PicturePlaceholder text={reasonOf(camera)} />;
}

function Downloads({ id, now, isLive }: { id: string; now: number; isLive: boolean }) {
  return (
    <>
      <a
        class="button"
        href={snapshotUrl(id, isLive ? null : now)}
        target="_blank"
        title={t("This picture as a JPEG")}
      >
        {t("Picture")}
      </a>
      <a
        class="button"
        href={clipUrl(id, now - 30_000, now + 30_000)}
        target="_blank"
        title={t("Half a minute before and after, as an MP4")}
      >
        {t("Clip ±30 s")}
      </a>
      <a
        class="button"
        href={timelapseUrl(id, now - DAY_MS, now)}
        target="_blank"
        title={t("The 24 hours up to here in 30 seconds")}
      >
        {t("Day in 30 s")}
      </a>
    </>
  );
}

const chooseCameras = (cameras: Camera[], ids: string[], at: number | null) =>
  openDialog(
    t("More cameras"),
    <Form
      submit={t("Show them")}
      onSubmit={async ({ all }) => {
        const [first, ...others] = all("cameras");
        if (!first || others.length >= MAX_CAMERAS) throw new Error(t("Choose one to nine cameras."));
        closeDialog();
        location.hash = `#/camera/${first}?with=${others}${at ? `&at=${iso(at)}` : ""}`;
      }}
    >
      <Choices name="cameras" label={t("Cameras")} options={cameraOptions(cameras)} initial={ids} />
    </Form>,
  );

const chooseMoment = (now: number, seek: (at: number) => void) =>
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

function NoCamera({ id }: { id: string }) {
  return (
    <div class="note">
      <h1>{t("There is no camera “{0}”", id)}</h1>
      <p>{t("It was removed, or the address is mistyped.")}</p>
      <a class="button" href="#/">
        {t("All cameras")}
      </a>
    </div>
  );
}

type ChoiceProps = {
  options: [string, number][];
  value: number;
  disabled?: boolean;
  onChoose: (value: number) => void;
};

function Choice({ options, value, disabled, onChoose }: ChoiceProps) {
  return (
    <span class="choice" role="group">
      {options.map(([name, option]) => (
        <button
          key={name}
          disabled={disabled}
          aria-pressed={Math.abs(option - value) < 0.5}
          onClick={() => onChoose(option)}
        >
          {name}
        </button>
      ))}
    </span>
  );
}
