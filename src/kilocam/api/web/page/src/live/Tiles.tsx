// One page of the wall: its tiles in their places, and the camera with activity large.
import { useRef, useState } from "preact/hooks";
import { Camera } from "../api";
import { CameraTile } from "./CameraTile";
import { PHONE, TURNED_PHONE, useMedia } from "../ui/useMedia";
import { SLOW_STILLS_MS } from "./Stills";
import { Size, WIDE, arrange } from "./arrangement";
import { hasFault, hasOnlyStills, isRecording } from "./cameraState";

const MAX_VIDEOS = 23; // and the large one; more would choke browser and network
const MAX_PHONE_VIDEOS = 6;
const MAX_SITE_VIDEOS = 6; // the cameras of a site share its link
const MAX_TILES_WITH_VIDEO = 36;
const HOLD_MS = 10_000;
const MAX_HOLD_MS = 30_000; // a busy street must not keep the large place for ever

const shapes = new Map<string, number>(); // width by height, learnt from the pictures

type Given = {
  cameras: Camera[];
  room: Size;
  active: string[];
  enlarges: boolean;
  saves: boolean;
  isHeld: () => boolean; // the user is about to choose a tile
};

export function Tiles({ cameras, room, active, enlarges, saves, isHeld }: Given) {
  const [, redraw] = useState({});
  const isPhone = useMedia(`${PHONE}, ${TURNED_PHONE}`);
  const playing = cameras.filter(isRecording);
  const candidates = enlarges ? playing.filter((each) => !hasFault(each)).map(({ id }) => id) : [];
  const large = useLargeCamera(candidates, active, isHeld);
  // The large camera changes places with the first one, so all others stay where they are.
  const order = cameras.map(({ id }) => (id === large ? candidates[0]! : id === candidates[0] ? large : id));
  const known = order.flatMap((id) => shapes.get(id) ?? []).sort((a, b) => a - b);
  const usual = known[known.length >> 1] ?? WIDE;
  const own = order.map((id) => shapes.get(id) ?? usual);
  const { places, cell } = arrange(room, own, order.indexOf(large));

  const most = isPhone ? MAX_PHONE_VIDEOS : MAX_VIDEOS + Number(!enlarges);
  const mayPlay = (camera: Camera) => !saves && !hasOnlyStills(camera);
  const fitsLink = (camera: Camera) =>
    !camera.site || playing.filter(({ site }) => site === camera.site).indexOf(camera) < MAX_SITE_VIDEOS;
  const videos = cameras.length > MAX_TILES_WITH_VIDEO ? [] : playing.filter(mayPlay).filter(fitsLink).slice(0, most);
  const stillCount = playing.length - videos.length;
  const everyMs = saves || stillCount > 32 ? SLOW_STILLS_MS : SLOW_STILLS_MS / (stillCount > 16 ? 2 : 4);
  const learn = (id: string, shape: number) => {
    if (!shape || Math.abs(shape - (shapes.get(id) ?? 0)) < 0.02) return;
    shapes.set(id, shape);
    redraw({});
  };
  return (
    <>
      {cameras.map((camera) => (
        <CameraTile
          key={camera.id}
          camera={camera}
          place={places[order.indexOf(camera.id)]!}
          cellWidth={cell.width}
          stillsMs={videos.includes(camera) ? 0 : everyMs}
          mayPlay={mayPlay(camera)}
          isLarge={camera.id === large}
          isActive={active.includes(camera.id)}
          onShape={(shape) => learn(camera.id, shape)}
        />
      ))}
    </>
  );
}

/** It stays for some time, and after that until another camera has activity. */
function useLargeCamera(candidates: string[], active: string[], isHeld: () => boolean): string {
  const shown = useRef({ id: "", since: 0 });
  const { id, since } = shown.current;
  const next = active.find((each) => each !== id && candidates.includes(each));
  const isGone = !candidates.includes(id);
  if (!since && active.includes(id)) shown.current.since = Date.now();
  const isDue = Date.now() - shown.current.since >= (active.includes(id) ? MAX_HOLD_MS : HOLD_MS);
  if (next && (isGone || (isDue && !isHeld()))) shown.current = { id: next, since: Date.now() };
  else if (isGone) shown.current = { id: candidates[0] ?? "", since: 0 };
  return shown.current.id;
}
