// The past of one camera.
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import { HlsPlayer } from "../hlsPlayer";
import { t } from "../../i18n";

type PastProps = {
  id: string;
  at: number;
  seeks: number; // changes whenever `at` is chosen
  speed: number;
  paused: boolean;
  sound: boolean;
  onTime: (time: number) => void;
  onCaughtUp: () => void;
};

export function RecordedVideo({ id, at, seeks, speed, paused, sound, onTime, onCaughtUp }: PastProps) {
  const video = useRef<HTMLVideoElement>(null);
  const player = useRef<HlsPlayer | null>(null);
  const done = useRef(seeks); // a new player begins at `at` by itself
  const caughtUp = useRef(onCaughtUp);
  caughtUp.current = onCaughtUp;
  const [isPortrait, setPortrait] = useState(false);
  const measure = () => setPortrait(video.current!.videoHeight > video.current!.videoWidth);
  const [trouble, setTrouble] = useState(t("Loading…"));

  useEffect(() => {
    const made = new HlsPlayer(video.current!, id, at, {
      trouble: setTrouble,
      caughtUp: () => caughtUp.current(),
    });
    player.current = made;
    // The clean-up comes a frame after the video has gone.
    const timer = setInterval(() => video.current && onTime(made.now), 200);
    return () => {
      clearInterval(timer);
      made.close();
    };
  }, [id]);
  useLayoutEffect(() => {
    if (done.current !== seeks) player.current?.seek(at);
    done.current = seeks;
  }, [seeks]);
  useEffect(() => {
    const element = video.current!;
    const apply = () => {
      element.defaultPlaybackRate = element.playbackRate = speed;
      if (paused) element.pause();
      else void element.play().catch(() => undefined);
    };
    apply();
    element.addEventListener("loadedmetadata", apply);
    return () => element.removeEventListener("loadedmetadata", apply);
  }, [speed, paused, seeks]); // a video that has ended plays again after a seek

  return (
    <div class={isPortrait ? "picture portrait" : "picture"}>
      <video ref={video} muted={!sound} playsInline onLoadedMetadata={measure} data-testid="past" />
      {trouble && <div class="veil">{trouble}</div>}
    </div>
  );
}
