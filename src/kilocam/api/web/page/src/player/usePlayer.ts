// The state that the parts of the player share.
import { useMemo, useState } from "preact/hooks";
import { operates, useShared } from "../session";
import { isDataSaverOn } from "../ui/DataSaver";
import { MAX_CAMERAS, Period, isCameraId, parsePeriod, parseTime, useSelection } from "./address";
import { useAnalysisDetails } from "./objects/useAnalysisDetails";
import { useRules } from "../rules/useRules";
import { usePictureZoom } from "./stage/usePictureZoom";
import { useFootage } from "./timeline/footage";
import { useEventJumps, useHits, useMarks } from "./timeline/timelineEvents";
import { cutToFootage, useUnanalysed } from "./timeline/unanalysed";
import { contains, useShownPeriod } from "./timeline/useShownPeriod";
import { usePlayback } from "./usePlayback";
import { Camera } from "../api";
import { isImported } from "../live/cameraState";

const HALF_CLIP_MS = 30_000;
const DAY_MS = 86_400_000;
const ANALYSED_MS = 10_000;

export type Player = ReturnType<typeof usePlayer>;

function useVideoState() {
  // `fetches` counts how often footage came from the camera's site.
  const [state, setState] = useState(() => ({
    sound: false,
    saves: isDataSaverOn(),
    sub: false,
    fetches: 0,
  }));
  const [playsLive, setPlaysLive] = useState(false);
  const change = (next: Partial<typeof state>) => setState((was) => ({ ...was, ...next }));
  return { ...state, change, playsLive, setPlaysLive };
}

/** The film that the address names. A camera without an address opens on its newest footage. */
function findFilm(query: URLSearchParams, camera?: Camera): Period | null {
  const named = parsePeriod(query.get("film"));
  if (named || !camera?.imported || !isImported(camera)) return named;
  const to = Date.parse(camera.imported.end);
  const film = { from: Math.max(Date.parse(camera.imported.last_start), to - DAY_MS), to };
  const at = parseTime(query.get("at")) ?? to;
  return contains({ from: film.from - HALF_CLIP_MS, to }, at) ? film : null;
}

/** The live view of a camera that is away shows its last picture. */
function pictureTime({ now, scrubbed, isLive }: ReturnType<typeof usePlayback>, camera?: Camera): number {
  const last = isLive && camera?.status.state !== "recording" ? camera?.status.last_packet_at : null;
  return scrubbed ?? (last && camera?.status.state !== "at_site" ? Date.parse(last) : now);
}

export function usePlayer(id: string, query: URLSearchParams) {
  const { cameras, session } = useShared();
  const camera = cameras.find((each) => each.id === id);
  const others = (query.get("with") ?? "").split(",");
  const ids = [...new Set([id, ...others])].filter(isCameraId).slice(0, MAX_CAMERAS);
  const maySave = ids.every((each) => operates(session, each));
  const [selection, select] = useSelection(query);
  const clip = maySave ? selection.clip : null;
  const mayErase = session.role === "admin" && ids.length === 1;
  const erases = mayErase && !!clip && selection.erases;
  const [film] = useState(() => (ids.length === 1 ? findFilm(query, camera) : null));
  const imported = ids.length === 1 && isImported(camera) ? camera!.imported : null; // in place of live video
  const playback = usePlayback(
    parseTime(query.get("at")) ?? selection.clip?.from ?? film?.from ?? null,
    camera?.status.fps ?? 0,
    imported ? Date.parse(imported.end) : undefined,
  );
  const shown = useShownPeriod(query, playback, clip, film);
  const footage = useFootage(ids, shown);
  const [analyses, setAnalyses] = useState(0); // of skipped footage, begun here
  const missed = useUnanalysed(ids, shown, analyses).data;
  const unanalysed = useMemo(
    () => footage.data?.map((each, n) => (missed?.[n] ? cutToFootage(missed[n], each) : [])) ?? [],
    [footage.data, missed],
  );
  const marks = useMarks(ids, { ...shown, moves: shown.moves + analyses });
  const hits = useHits(ids, shown, selection);
  const jumps = useEventJumps(ids, playback, selection.label, (event) => select({ event }), hits.data?.items);
  const details = useAnalysisDetails(ids, playback, selection);
  const markClip = (erases: boolean) => {
    const at = Math.floor(playback.now / 1000) * 1000;
    const wanted = clip ?? { from: at - HALF_CLIP_MS, to: Math.min(Date.now(), at + HALF_CLIP_MS) };
    select({ clip: wanted, erases });
    shown.frame(wanted);
  };
  const toggleClip = () => (clip || !maySave ? select({ clip: null }) : markClip(false));
  const toggleArea = () =>
    select({ area: null, isDrawing: ids.length === 1 && !selection.isDrawing && !selection.area });
  const toggleObjects = () => select({ marksAll: !selection.marksAll });
  // Analysis is behind live video, so this goes to a moment that it has seen.
  const toggleWhy = () => {
    const explains = ids.length === 1 && !selection.explains;
    if (playback.isLive && explains) playback.pauseAt(Date.now() - ANALYSED_MS);
    select({ explains });
  };
  return {
    ...{ id, ids, camera, film, imported, maySave, mayErase, playback, shown, footage, marks, hits, jumps, details },
    ...{ ...selection, clip, erases, select, markClip, toggleClip, toggleArea, toggleObjects, toggleWhy },
    unanalysed,
    countAnalysis: () => setAnalyses((was) => was + 1),
    several: ids.length > 1,
    video: useVideoState(),
    zoom: usePictureZoom(),
    rules: useRules(id, { ...playback, at: imported ? undefined : pictureTime(playback, camera) }),
  };
}
