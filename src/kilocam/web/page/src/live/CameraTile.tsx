// A camera on the wall: live pictures while it is in sight, otherwise only a frame.
import { useEffect, useRef, useState } from "preact/hooks";
import { Camera, api } from "../api";
import {
  SnapshotView,
  LiveVideo,
  CameraStateLabel,
  PicturePlaceholder,
  isAtSite,
  reasonOf,
  isRecording,
} from "./LiveView";
import { useLoad } from "../ui/useLoad";
import { t } from "../i18n";
import "./squeezed.css";

const AT_ONCE = 24; // more live pictures would choke browser and network
const LINGER_MS = 1500; // a tile that only passes by while scrolling connects to nothing
const MAX_SMALL_PX = 960; // in a wider tile the sub stream would look blurred
const showing = new Set<string>(); // ids of tiles with live pictures

type TileProps = { camera: Camera; saves: boolean; silentSince: number | null };

export function CameraTile({ camera, saves, silentSince }: TileProps) {
  const tile = useRef<HTMLAnchorElement>(null);
  const sight = useSight(tile, camera.id, isRecording(camera));
  const hasSubStream = !!camera.detect_url && camera.record !== "sub" && !camera.status.sub_stream_problem;
  const small = hasSubStream && (saves || (tile.current?.clientWidth ?? 0) <= MAX_SMALL_PX);
  const aspect = useMainAspect(camera.id, small && sight === "live");
  return (
    <a
      ref={tile}
      class={isRecording(camera) ? "tile" : "tile ill"}
      data-squeezed={aspect ? "" : undefined}
      style={aspect ? { "--aspect": String(aspect) } : undefined}
      href={`#/camera/${camera.id}`}
      data-testid={`tile-${camera.id}`}
    >
      {!isRecording(camera) ? (
        <PicturePlaceholder text={reasonOf(camera)} />
      ) : sight === "live" && (saves || isAtSite(camera)) ? (
        <SnapshotView id={camera.id} small={small} />
      ) : sight === "live" ? (
        <LiveVideo key={String(small)} id={camera.id} small={small} />
      ) : (
        <PicturePlaceholder
          text={sight === "full" ? t("{0} pictures play already; open it to see it", AT_ONCE) : ""}
        />
      )}
      <footer>
        <b>{camera.name}</b>
        <CameraStateLabel {...{ camera, silentSince }} />
      </footer>
    </a>
  );
}

/** Width by height of the main stream if the sub stream is squeezed, to stretch it again; else 0. */
function useMainAspect(id: string, wanted: boolean): number {
  const { data } = useLoad(async () => (wanted ? api("get_streams", { id }) : undefined), [id, wanted]);
  const main = data?.items[0];
  return data?.fit === "squeezed" && main?.height ? main.width / main.height : 0;
}

type Sight = "far" | "live" | "full"; // full: seen, but as many as may be live are

/** Whether a tile is seen, and one of the few that may be live at once. */
function useSight(tile: { current: HTMLElement | null }, id: string, wanted: boolean): Sight {
  const [sight, setSight] = useState<Sight>("far");
  useEffect(() => {
    if (!wanted) return;
    let timer = 0;
    const leave = () => {
      clearTimeout(timer);
      showing.delete(id);
      setSight("far");
    };
    const enter = () => {
      const full = showing.size >= AT_ONCE;
      if (full) timer = window.setTimeout(enter, LINGER_MS);
      else showing.add(id);
      setSight(full ? "full" : "live");
    };
    const first = performance.now();
    const observer = new IntersectionObserver(
      (entries) => {
        clearTimeout(timer);
        if (!entries[entries.length - 1]?.isIntersecting) return leave();
        if (showing.has(id)) return;
        // What is in sight when the wall appears starts at once.
        timer = window.setTimeout(enter, performance.now() - first < 500 ? 0 : LINGER_MS / 5);
      },
      { rootMargin: "80px" },
    );
    observer.observe(tile.current!);
    return () => {
      observer.disconnect();
      leave();
    };
  }, [id, wanted]);
  return sight;
}
