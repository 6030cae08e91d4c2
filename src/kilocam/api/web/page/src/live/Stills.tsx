// Single pictures of cameras: renewed ones in place of video, and the last one of a dead camera.
import { useEffect, useState } from "preact/hooks";
import { VideoOff } from "lucide-preact";
import { formatDate, formatMoment } from "../format";
import { Camera, snapshotUrl, urlOf } from "../api";
import { t } from "../i18n";

export const SLOW_STILLS_MS = 10_000;
const OLD_MS = 25_000;
const LAST_PICTURE_MS = 120_000;
const MAX_REQUESTS = 3; // of a browser's six connections; the others stay free for states and clicks
const MAX_ROUND_MS = 60_000;

/** By URL: the time that a busy server wants for each picture on the page. */
const pauses = new Map<string, number>();

/** A multiple of the wanted interval, so that tabs still ask at the same moments. */
function roundOf(everyMs: number): number {
  const needed = [...pauses.values()].reduce((sum, each) => sum + each, 0);
  return everyMs * Math.max(1, Math.ceil(Math.min(needed, MAX_ROUND_MS) / everyMs));
}

let running = 0;
const waiting: (() => void)[] = []; // at most one for each picture that was on the page

/** Null if there is none. A picture that has left the page meanwhile is not requested. */
async function fetchStill(url: string, isWanted: () => boolean): Promise<Blob | null> {
  if (running < MAX_REQUESTS) running++;
  else await new Promise<void>((turn) => waiting.push(turn));
  try {
    const answer = isWanted() && (await fetch(url, { signal: AbortSignal.timeout(SLOW_STILLS_MS) }));
    if (answer && isWanted()) pauses.set(url, Number(answer.headers.get("Kilocam-Pause-Ms")));
    return answer && answer.ok ? await answer.blob() : null;
  } catch {
    return null;
  } finally {
    const next = waiting.shift();
    if (next) next();
    else running--;
  }
}

type Still = { src?: string; at?: number; failed?: boolean };

/** The old picture stays until the next has come. */
function useStill(id: string, width: number, everyMs: number): Still {
  const [still, setStill] = useState<Still>({});
  useEffect(() => {
    let timer = 0;
    let isWanted = true;
    const url = urlOf("get_still", { id, width });
    const renew = async () => {
      if (document.hidden) return document.addEventListener("visibilitychange", renew, { once: true });
      const picture = await fetchStill(url, () => isWanted);
      if (!isWanted) return;
      if (picture) setStill({ src: URL.createObjectURL(picture), at: Date.now() });
      else setStill((was) => ({ ...was, failed: true }));
      // All tabs ask at the same moments, so the server decodes once for them.
      const round = picture ? roundOf(everyMs) : everyMs;
      timer = window.setTimeout(renew, round - ((Date.now() + phaseOf(id)) % round));
    };
    void renew();
    return () => {
      isWanted = false;
      pauses.delete(url);
      clearTimeout(timer);
      document.removeEventListener("visibilitychange", renew);
    };
  }, [id, width, everyMs]);
  useEffect(() => () => URL.revokeObjectURL(still.src ?? ""), [still.src]);
  return still;
}

/** Spreads the cameras over the interval. */
const phaseOf = (id: string): number => [...id].reduce((sum, c) => ((sum + c.charCodeAt(0)) * 7919) % 999_983, 0);

type SnapshotProps = { id: string; why?: string; width?: number; everyMs?: number };

/** A picture now and then, where live ones take too much data, or stay at the camera's site. */
export function SnapshotView({ id, why = "", width = 960, everyMs = SLOW_STILLS_MS }: SnapshotProps) {
  const { src, at, failed } = useStill(id, width, everyMs);
  const old = at && Date.now() - at > OLD_MS + (failed ? 0 : MAX_ROUND_MS) && t("No new picture since {0}", formatMoment(at));
  const trouble = old || (failed && !src && t("No picture"));
  return (
    <div class="picture">
      <img src={src} alt="" data-testid={`glimpse-${id}`} />
      {trouble && <div class="veil">{trouble}</div>}
      {why && <small class="why">{t("{0}; this is a picture each 10 s", why)}</small>}
    </div>
  );
}

export function LastPicture({ id, width }: { id: string; width: number }) {
  const { src, failed } = useStill(id, width, LAST_PICTURE_MS);
  return (
    <div class="picture last-picture">
      {src ? <img src={src} alt="" data-testid={`last-${id}`} /> : failed && <VideoOff aria-hidden="true" />}
    </div>
  );
}

/** In place of live video, for a camera without an address. */
export function ImportedPicture({ camera: { id, imported }, width = 960 }: { camera: Camera; width?: number }) {
  const url = imported && `${snapshotUrl(id, null, width)}&again=${imported.last_start}${imported.end}`;
  return (
    <div class="picture imported-picture">
      {url && <img src={url} alt="" data-testid={`imported-${id}`} />}
      <small class="why">
        {imported ? `${t("Imported footage")} · ${formatDate(Date.parse(imported.last_start))}` : t("No imported footage")}
      </small>
    </div>
  );
}
