// A camera on the wall: its picture with its name in it, and words only if something is wrong.
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import { Activity, Timer, Wrench } from "lucide-preact";
import { Camera, api } from "../api";
import { ImportedPicture, LastPicture, SnapshotView } from "./Stills";
import { LiveVideo, PicturePlaceholder } from "./LiveView";
import { Rect } from "./arrangement";
import { TurnedAwayVeil } from "./TurnedAway";
import { adviceOf, repairOf } from "../health/problemText";
import { faultText, faultsOf, idleText, isImported, isRecording } from "./cameraState";
import { useShared } from "../session";
import { t } from "../i18n";

const MAX_SMALL_PX = 600; // in a wider tile the sub stream would look blurred
const GREYED = ["offline", "frozen", "black", "covered"];

type TileProps = {
  camera: Camera;
  place: Rect;
  cellWidth: number; // its width while it is not the large one
  stillsMs: number; // 0: video
  mayPlay: boolean;
  isLarge: boolean;
  isActive: boolean;
  onShape: (shape: number) => void;
};

const hasSubStream = ({ detect_url, record, status }: Camera): boolean =>
  !!detect_url && record !== "sub" && !status.sub_stream_problem;

/** Few sizes, so that tabs share the server's pictures. */
const stillWidth = (width: number): number => (width > MAX_SMALL_PX ? 960 : width > 320 ? 640 : 320);

export function CameraTile(given: TileProps) {
  const { camera, place, cellWidth, stillsMs, mayPlay, isLarge, isActive, onShape } = given;
  const { id, name } = camera;
  const { session } = useShared();
  const [fault] = faultsOf(camera);
  const repair = fault && repairOf(session, fault.kind, id);
  const plays = isRecording(camera);
  const small = plays && (!!camera.site || (hasSubStream(camera) && cellWidth <= MAX_SMALL_PX));
  const mainShape = useMainShape(id, small);
  const tile = useShape(mainShape, onShape);
  const isSharpened = isLarge && mayPlay && (stillsMs > 0 || (small && !camera.site));
  const states = { ill: fault, greyed: GREYED.includes(fault?.kind ?? ""), large: isLarge, active: isActive };
  return (
    <div
      ref={tile}
      class={["tile camera-tile", ...Object.entries(states).flatMap(([state, is]) => (is ? state : []))].join(" ")}
      style={Object.fromEntries(Object.entries(place).map(([side, px]) => [side, `${Math.round(px)}px`]))}
      data-squeezed={mainShape ? "" : undefined}
      data-testid={`tile-${id}`}
    >
      {!plays && fault && <LastPicture id={id} width={stillWidth(cellWidth)} />}
      {isImported(camera) && <ImportedPicture camera={camera} width={stillWidth(cellWidth)} />}
      {!plays && !fault && !isImported(camera) && <PicturePlaceholder text={idleText(camera)} />}
      {plays && stillsMs > 0 && (
        <SnapshotView id={id} width={stillWidth(mayPlay ? cellWidth : place.width)} everyMs={stillsMs} />
      )}
      {plays && stillsMs > 0 && !isSharpened && <TurnedAwayVeil id={id} />}
      {plays && !stillsMs && <LiveVideo id={id} small={small} />}
      {isSharpened && <MainStream id={id} />}
      <a class="tile-link" href={`#/camera/${id}`} title={fault && adviceOf(fault)}>
        <span class="tile-name">
          <b>{name}</b>
          {isActive && <Activity role="img" aria-label={t("Activity")} />}
          {plays && stillsMs > 0 && !isSharpened && <Timer role="img" aria-label={t("Single pictures")} />}
        </span>
        {fault && (
          <span class="tile-fault">
            <strong>{faultText(fault)}</strong> <span>{adviceOf(fault)}</span>
          </span>
        )}
      </a>
      {repair && (
        <a class="tile-fix" href={repair} aria-label={t("Fix")} title={t("Fix")}>
          <Wrench aria-hidden="true" /> <span>{t("Fix")}</span>
        </a>
      )}
    </div>
  );
}

/** Covers the small picture once it plays. That one goes on below, so no change shows a gap. */
function MainStream({ id }: { id: string }) {
  const [plays, setPlays] = useState(false);
  return (
    <div class="tile-sharp" style={{ opacity: Number(plays) }} aria-hidden="true">
      <LiveVideo id={id} mainStream onPlaying={setPlays} />
    </div>
  );
}

/** Tells the shape of the picture in the returned element, unless a better one is `known`. */
function useShape(known: number, onShape: (shape: number) => void) {
  const tile = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => {
    if (known) return onShape(known);
    const measure = () => {
      const shown = tile.current!.querySelector("video, img");
      if (shown instanceof HTMLVideoElement) onShape(shown.videoWidth / shown.videoHeight);
      if (shown instanceof HTMLImageElement) onShape(shown.naturalWidth / shown.naturalHeight);
    };
    const listening = new AbortController();
    for (const name of ["load", "resize"])
      tile.current!.addEventListener(name, measure, { capture: true, signal: listening.signal });
    return () => listening.abort();
  }, [known]);
  return tile;
}

// The server compares two pictures for each answer, so the page asks once, and one camera at a time.
const mainShapes = new Map<string, number>();
let asking = Promise.resolve();

/** Width by height of the main stream if the sub stream is squeezed, to stretch it again; else 0. */
function useMainShape(id: string, wanted: boolean): number {
  const [, redraw] = useState({});
  useEffect(() => {
    let isWanted = wanted;
    const ask = async () => {
      if (!isWanted || mainShapes.has(id)) return;
      const { fit, items } = await api("get_streams", { id });
      const [main, sub] = items.map(({ width, height }) => width / height);
      if (fit || main === sub) mainShapes.set(id, (fit === "squeezed" && main) || 0);
      redraw({});
    };
    asking = asking.then(ask).catch(() => undefined); // the tile then has the sub stream's shape
    return () => void (isWanted = false);
  }, [id, wanted]);
  return (wanted && mainShapes.get(id)) || 0;
}
