// A live picture, and how a camera is.
import { useEffect, useRef, useState } from "preact/hooks";
import { Camera, liveUrl, whepUrl, snapshotUrl } from "../api";
import { MsePlayer } from "./msePlayer";
import { WebrtcPlayer } from "./webrtcPlayer";
import { formatDuration, formatMoment, formatBitrate, humanise } from "../format";
import { t } from "../i18n";
import { faultNames } from "../player/CameraFaults";

const GLIMPSE_MS = 10_000;

type Live = {
  id: string;
  near?: boolean; // by WebRTC, where that plays
  sound?: boolean;
  small?: boolean; // the sub stream will do
  mainStream?: boolean; // in full size, also with the data saver or a chosen sub stream
  onPlaying?: (playing: boolean) => void;
};

function streamUrl(usual: string, small: boolean, mainStream = false): string {
  const url = new URL(usual);
  if (small) url.searchParams.set("stream", "auto");
  if (mainStream) for (const name of ["stream", "quality"]) url.searchParams.delete(name);
  return url.href;
}

export function LiveVideo({ id, near = false, sound = false, small = false, mainStream, onPlaying }: Live) {
  const video = useRef<HTMLVideoElement>(null);
  const [trouble, setTrouble] = useState(t("Connecting…"));
  const [nearer, setNearer] = useState(near && !WebrtcPlayer.blocked);
  const possible = nearer || MsePlayer.possible;
  const url = nearer ? whepUrl(id) : streamUrl(liveUrl(id, sound), small, mainStream);
  useEffect(() => {
    if (!possible) return;
    const player = nearer
      ? new WebrtcPlayer(video.current!, url, setTrouble, () => setNearer(false))
      : new MsePlayer(video.current!, url, setTrouble);
    return () => player.close();
  }, [url.replace(/sound=\w+/, "")]);
  useEffect(() => {
    onPlaying?.(!trouble);
    return () => onPlaying?.(false);
  }, [trouble, onPlaying]);
  if (!possible) return <SnapshotView id={id} why={t("Live video needs iOS 17.1 or newer")} />;
  return (
    <div class="picture">
      <video ref={video} muted={!sound} autoplay playsInline data-testid={`live-${id}`} />
      {trouble && <div class="veil">{trouble}</div>}
    </div>
  );
}

/** A picture now and then, where live ones take too much data, or stay at the camera's site. */
export function SnapshotView({ id, why = "", small }: { id: string; why?: string; small?: boolean }) {
  const [at, setAt] = useState(0);
  const [old, setOld] = useState("");
  const come = useRef(0); // when the picture shown came
  const check = () =>
    setOld(
      come.current && Date.now() - come.current > 2.5 * GLIMPSE_MS
        ? t("No new picture since {0}", formatMoment(come.current))
        : "",
    );
  useEffect(() => {
    const timer = setInterval(() => {
      if (document.hidden) return;
      setAt(Date.now());
      check();
    }, GLIMPSE_MS);
    return () => clearInterval(timer);
  }, []);
  const loaded = () => {
    come.current = Date.now();
    check();
  };
  // Browsers load one address once.
  const url = `${snapshotUrl(id, null, 960)}&again=${at}${small ? "&stream=auto" : ""}`;
  return (
    <div class="picture">
      <img src={url} alt="" onLoad={loaded} data-testid={`glimpse-${id}`} />
      {old && <div class="veil">{old}</div>}
      {why && <small class="why">{t("{0}; this is a picture each 10 s", why)}</small>}
    </div>
  );
}

/** The place of a picture that is not there, and why. */
export function PicturePlaceholder({ text }: { text: string }) {
  return <div class="picture">{text && <div class="veil">{text}</div>}</div>;
}

/** It is recorded at another place. */
export const isAtSite = (camera: Camera): boolean => camera.status.state === "at_site";

export const isRecording = (camera: Camera): boolean =>
  camera.status.state === "recording" || isAtSite(camera);

export const reasonOf = ({ status }: Camera): string => status.reason || `${humanise(status.state)}…`;

/** Since when nothing has come, in the words of whoever looks at a wall; empty: it is connecting. */
function offline({ status }: Camera): string {
  if (status.state !== "waiting" || !status.last_packet_at) return "";
  return t("offline for {0}", formatDuration(Date.now() - Date.parse(status.last_packet_at)));
}

type StateProps = { camera: Camera | undefined; silentSince: number | null };

export function CameraStateLabel({ camera, silentSince }: StateProps) {
  if (!camera) return null;
  if (silentSince !== null)
    return (
      <span class="state" title={t("The server does not answer")}>
        <i />
        {t("unknown since")} {formatMoment(silentSince)}
      </span>
    );
  const { status } = camera;
  const place = isAtSite(camera) ? t("at its site · ") : "";
  const rates = status.bitrate_bps
    ? t("{0}{1} · {2} fps", place, formatBitrate(status.bitrate_bps), Math.round(status.fps)) +
      (status.transport ? ` · ${status.transport.toUpperCase()}` : "")
    : place; // not measured yet
  // One that plays has a reason where its footage is not stored, for instance.
  const trouble = status.reason || faultNames(camera);
  const text = isRecording(camera) ? trouble || rates : offline(camera) || humanise(status.state);
  const mood = trouble ? "bad" : isRecording(camera) ? "good" : "";
  const subProblem =
    isRecording(camera) &&
    status.sub_stream_problem &&
    t("The sub stream fails, so the main stream is analysed: {0}", status.sub_stream_problem);
  return (
    <span class={`state ${mood}`} title={subProblem || (isRecording(camera) ? text : reasonOf(camera))}>
      <i />
      {text}
      {subProblem && ` · ${t("no sub stream")}`}
    </span>
  );
}

/** Whether name, id, group, label or state contain the typed text. */
export const matches = ({ id, name, groups, labels, status }: Camera, typed: string): boolean =>
  [id, name, ...groups, ...labels, status.state].some((text) =>
    text.toLowerCase().includes(typed.trim().toLowerCase()),
  );

/** `of`: a CSS selector. iPhones have no full screen for parts of a page. */
export function FullScreenButton({ of }: { of: string }) {
  if (!document.fullscreenEnabled) return null;
  const toggle = () =>
    void (document.fullscreenElement
      ? document.exitFullscreen()
      : document.querySelector(of)?.requestFullscreen());
  return <button onClick={toggle}>{t("Full screen")}</button>;
}
