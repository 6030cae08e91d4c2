// A live picture, and how a camera is.
import { useEffect, useRef, useState } from "preact/hooks";
import { Maximize } from "lucide-preact";
import { Camera, liveUrl, whepUrl } from "../api";
import { MsePlayer } from "./msePlayer";
import { WebrtcPlayer } from "./webrtcPlayer";
import { IconButton } from "../ui/IconButton";
import { ImportedPicture, SnapshotView } from "./Stills";
import { TurnedAwayVeil } from "./TurnedAway";
import { faultText, faultsOf, idleText, isAtSite, isImported, isRecording } from "./cameraState";
import { formatMoment, formatBitrate, humanise } from "../format";
import { useShared } from "../session";
import { t } from "../i18n";

export { SnapshotView, isRecording };
export { hasOnlyStills, matches } from "./cameraState";

type Live = {
  id: string;
  near?: boolean; // by WebRTC, where that plays
  sound?: boolean;
  small?: boolean; // the sub stream will do
  mainStream?: boolean; // in full size, also with the data saver or a chosen sub stream
  onPlaying?: (playing: boolean) => void;
};

function streamUrl(usual: string, small: boolean, isRemote: boolean, mainStream = false): string {
  const url = new URL(usual);
  if (small) url.searchParams.set("stream", "auto");
  if (mainStream) for (const name of ["stream", "quality"]) url.searchParams.delete(name);
  if (isRemote && !url.searchParams.has("stream")) url.searchParams.set("stream", "main"); // not a site's default
  return url.href;
}

export function LiveVideo(given: Live) {
  const camera = useShared().cameras.find(({ id }) => id === given.id);
  return camera && isImported(camera) ? <ImportedPicture camera={camera} /> : <LiveStream {...given} />;
}

function LiveStream({ id, near = false, sound = false, small = false, mainStream, onPlaying }: Live) {
  const video = useRef<HTMLVideoElement>(null);
  const [trouble, setTrouble] = useState(t("Connecting…"));
  const isRemote = useShared().cameras.some((each) => each.id === id && each.site);
  const [nearer, setNearer] = useState(near && !isRemote && !WebrtcPlayer.blocked);
  const possible = nearer || MsePlayer.possible;
  const url = nearer ? whepUrl(id) : streamUrl(liveUrl(id, sound), small, isRemote, mainStream);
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
      {!trouble && <TurnedAwayVeil id={id} />}
    </div>
  );
}

/** The place of a picture that is not there, and why. */
export function PicturePlaceholder({ text }: { text: string }) {
  return <div class="picture">{text && <div class="veil">{text}</div>}</div>;
}

export const reasonOf = ({ status }: Camera): string => status.reason || `${humanise(status.state)}…`;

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
  const faults = faultsOf(camera);
  const mood = faults.length ? "bad" : isRecording(camera) ? "good" : "";
  return (
    <span class={`state ${mood}`} title={faults.map(({ detail }) => detail).join("; ")}>
      <i />
      {faults.map(faultText).join(", ") || (isRecording(camera) ? rates : idleText(camera))}
    </span>
  );
}

/** `of`: a CSS selector. iPhones have no full screen for parts of a page. */
export function FullScreenButton({ of }: { of: string }) {
  if (!document.fullscreenEnabled) return null;
  const toggle = () =>
    void (document.fullscreenElement
      ? document.exitFullscreen()
      : document.querySelector(of)?.requestFullscreen());
  return <IconButton icon={Maximize} label={t("Full screen")} onClick={toggle} />;
}
