// The past of several cameras on one clock. Each video follows the clock, so a gap of one camera
// does not move the others.
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import { Footage } from "../../api";
import { isErased, isInside } from "../timeline/footage";
import { HlsPlayer } from "../hlsPlayer";
import { useCameraName } from "../../session";
import { t } from "../../i18n";

const TICK_MS = 200;
const PICTURE_MS = 40; // a paused video may be so far from the clock
const JUMP_MS = 1500; // further from the clock, at normal speed: seek instead of catching up
const WAIT_MS = 5000; // the clock waits so long for a video that loads

type Clock = { now: number; speed: number; paused: boolean };
/** Bring a video to the clock; false while it loads. */
type Follow = (clock: Clock) => boolean;
type Props = {
  ids: string[];
  footage: Footage[];
  at: number;
  seeks: number; // changes whenever `at` is chosen
  speed: number;
  paused: boolean;
  sound: boolean;
  onTime: (time: number) => void;
  onCaughtUp: () => void;
};

export function SyncedVideos({ ids, footage, at, seeks, speed, paused, sound, onTime, onCaughtUp }: Props) {
  const followers = useRef(new Set<Follow>()).current;
  const now = useRef(at);
  useLayoutEffect(() => void (now.current = at), [seeks]);
  useEffect(() => {
    let ticked = performance.now();
    let ready = ticked; // when all videos last had a picture
    let waiting = true;
    const timer = setInterval(() => {
      const time = performance.now();
      const clock = { speed, paused: paused || waiting };
      if (!clock.paused) now.current += (time - ticked) * speed;
      ticked = time;
      if ([...followers].map((follow) => follow({ ...clock, now: now.current })).every(Boolean)) ready = time;
      waiting = ready < time && time - ready < WAIT_MS;
      if (now.current > Date.now() - 2000) onCaughtUp();
      else onTime(now.current);
    }, TICK_MS);
    return () => clearInterval(timer);
  }, [seeks, speed, paused]);
  return (
    <>
      {ids.map((id, n) => (
        <SyncedVideo key={id} {...{ id, followers }} found={footage[n]} muted={!sound || n > 0} />
      ))}
    </>
  );
}

function SyncedVideo({
  id,
  followers,
  found,
  muted,
}: {
  id: string;
  followers: Set<Follow>;
  found?: Footage;
  muted: boolean;
}) {
  const video = useRef<HTMLVideoElement>(null);
  const [trouble, setTrouble] = useState(t("Loading…"));
  const [missing, setMissing] = useState("");
  const known = useRef(found);
  known.current = found;
  useEffect(() => {
    const element = video.current!;
    let player: HlsPlayer | undefined;
    let soughtAt = performance.now();
    const follow: Follow = ({ now, speed, paused }) => {
      const { gaps = [], at_site = [], away = [] } = known.current ?? {};
      const isAway = away.some((span) => isInside(span, now));
      const inGap = isAway || [...gaps, ...at_site].some((span) => isInside(span, now));
      if (gaps.some((gap) => isErased(gap) && isInside(gap, now))) setMissing(t("Erased."));
      else setMissing(isAway ? t("The footage of this moment is away") : inGap ? t("No footage of this moment") : "");
      if (inGap || paused) element.pause();
      if (inGap) return true;
      player ??= new HlsPlayer(element, id, now, { trouble: setTrouble, caughtUp: () => undefined });
      const loading = element.seeking || element.readyState < element.HAVE_CURRENT_DATA;
      if (loading && performance.now() - soughtAt < WAIT_MS) return false;
      const behind = now - player.now;
      // The newest footage may have been missing from the playlist at the last seek.
      const missed = Math.abs(behind) > PICTURE_MS && performance.now() - soughtAt > JUMP_MS;
      if (paused ? player.wanted !== now || missed : Math.abs(behind) > JUMP_MS * Math.max(1, speed)) {
        soughtAt = performance.now();
        player.seek(now);
        return false;
      }
      const correction = Math.abs(behind) < 100 * speed ? 1 : behind > 0 ? 1.25 : 0.8;
      element.playbackRate = Math.min(16, speed * correction);
      if (!paused && !element.ended) void element.play().catch(() => undefined);
      return !loading;
    };
    // The player starts each new playlist, which would run ahead of the clock until the next tick.
    const pause = () => element.pause();
    element.addEventListener("loadedmetadata", pause);
    followers.add(follow);
    return () => {
      element.removeEventListener("loadedmetadata", pause);
      followers.delete(follow);
      player?.close();
    };
  }, []);
  return (
    <div class="picture" data-name={useCameraName()(id)}>
      <video
        ref={video}
        muted={muted}
        playsInline
        style={missing ? { visibility: "hidden" } : {}}
        data-testid={`past-${id}`}
      />
      {(missing || trouble) && <div class="veil">{missing || trouble}</div>}
    </div>
  );
}
