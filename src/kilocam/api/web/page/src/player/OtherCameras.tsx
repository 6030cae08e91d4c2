// The other cameras of the group as small pictures of the same moment.
import { RefObject } from "preact";
import { useEffect, useMemo, useRef, useState } from "preact/hooks";
import { Plus, X } from "lucide-preact";
import { Camera, iso } from "../api";
import { t } from "../i18n";
import { setQuery } from "../route";
import { useCameraName, useShared } from "../session";
import { IconButton } from "../ui/IconButton";
import { MAX_CAMERAS, linkToCameras } from "./address";
import { LatestPicture, previewUrl } from "./LatestPicture";
import { Playback } from "./usePlayback";
import { Player } from "./usePlayer";
import { isImported } from "../live/cameraState";
import { isInside } from "./timeline/footage";

const PAGE = 6;
const RENEW_MS = 30_000;

/** Those that share a group with the camera, or else all; typed text looks among all. */
function chooseOthers(cameras: Camera[], { ids, camera, playback }: Player, typed: string): Camera[] {
  const others = cameras.filter(({ id }) => !ids.includes(id));
  const wanted = typed.trim().toLowerCase();
  if (wanted)
    return others.filter(({ name, groups }) => [name, ...groups].join("\n").toLowerCase().includes(wanted));
  const hasMoment = ({ imported }: Camera) => imported && isInside(imported, playback.now);
  const present = others.filter((each) => !isImported(each) || hasMoment(each));
  const near = present.filter(({ groups }) => groups.some((group) => camera?.groups.includes(group)));
  return near.length ? near : present;
}

/** The player's moment, renewed only now and then, and only while the element is in sight. */
function useSlowMoment(element: RefObject<HTMLElement | null>, playback: Playback) {
  const [moment, setMoment] = useState<Pick<Playback, "now" | "isLive">>();
  const [isSeen, setSeen] = useState(false);
  const newest = useRef(playback);
  newest.current = playback;
  useEffect(() => {
    const observer = new IntersectionObserver((entries) => setSeen(entries.at(-1)!.isIntersecting));
    observer.observe(element.current!);
    return () => observer.disconnect();
  }, []);
  useEffect(() => {
    if (!isSeen) return;
    const renew = () => document.hidden || setMoment(newest.current);
    const timers = [setTimeout(renew, 400), setInterval(renew, RENEW_MS)]; // the video loads first
    return () => timers.forEach((timer) => clearTimeout(timer));
  }, [isSeen, playback.seeks, playback.paused]);
  return moment;
}

export function OtherCameras({ player }: { player: Player }) {
  const { ids, playback } = player;
  const { cameras } = useShared();
  const nameOf = useCameraName();
  const section = useRef<HTMLElement>(null);
  const moment = useSlowMoment(section, playback);
  const [typed, setTyped] = useState("");
  const [count, setCount] = useState(PAGE);
  const others = useMemo(() => chooseOthers(cameras, player, typed), [cameras, typed]);
  const link = (wanted: string[]) => ({
    href: linkToCameras(wanted, playback.isLive ? null : playback.now),
    onClick: () => playback.isLive || setQuery({ at: iso(playback.now) }), // for the way back
  });
  return (
    <section
      ref={section}
      class="other-cameras"
      hidden={!others.length && !typed && !player.several}
      data-testid="other-cameras"
    >
      <div class="panel-title">
        <h2>{t("More cameras")}</h2>
        {player.several &&
          ids.map((id) => (
            <a
              key={id}
              class="chip"
              aria-label={t("Hide {0}", nameOf(id))}
              {...link(ids.filter((each) => each !== id))}
            >
              {nameOf(id)} <X aria-hidden="true" />
            </a>
          ))}
        {(typed || cameras.length > ids.length + Math.min(PAGE, others.length)) && (
          <input
            aria-label={t("Find a camera")}
            placeholder={t("Find a camera")}
            onInput={(event) => setTyped(event.currentTarget.value)}
          />
        )}
        {others.length > count && (
          <button onClick={() => setCount(count + PAGE)}>{t("and {0} more", others.length - count)}</button>
        )}
      </div>
      <ul>
        {others.slice(0, count).map(({ id, name }) => (
          <li key={id}>
            <a {...link([id])}>
              <div class="crop" aria-hidden="true">
                {moment && (
                  <LatestPicture
                    url={
                      moment.isLive
                        ? `${previewUrl(id, null)}&again=${moment.now}`
                        : previewUrl(id, moment.now)
                    }
                  />
                )}
              </div>
              <span class="caption">{name}</span>
            </a>
            {ids.length < MAX_CAMERAS && (
              <IconButton icon={Plus} label={t("Show {0} too", name)} {...link([...ids, id])} />
            )}
          </li>
        ))}
      </ul>
    </section>
  );
}
