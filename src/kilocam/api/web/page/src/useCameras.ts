// The cameras and how they are; goes on with what recorders say while the database is away.
import { useEffect, useState } from "preact/hooks";
import { ApiError, Camera, cameras, status } from "./api";
import { language, t } from "./i18n";
import { untilNext } from "./ui/useLoad";

const STATES_MS = 3000;
const MANY = 200; // of more cameras the states are some 40 kB for each 200, so they are asked less
const LIST_MS = 30_000;

/** How many times more seldom a large fleet is read, by how many of its states the view shows. */
function slownessOfView(): number {
  if (/^#?\/?($|\?|settings|welcome)/.test(location.hash)) return 5;
  return location.hash.startsWith("#/camera") ? 10 : 40;
}

export type CameraListState = {
  cameras: Camera[] | null;
  trouble: ApiError | null;
  signedOut: boolean;
  silentSince: number | null; // how cameras are is as old as this; null: it is news
};
const NOTHING: CameraListState = { cameras: null, trouble: null, signedOut: false, silentSince: null };

const collator = new Intl.Collator(language, { numeric: true }); // street-2 before street-10

/** The cameras by name, and a function that reads them again now. */
export function useCameras(): [CameraListState, () => void] {
  const [fleet, setFleet] = useState<CameraListState>(NOTHING);
  const [round, setRound] = useState(0);
  useEffect(() => {
    let listed: Camera[] | null = null;
    let listedAt = 0;
    let heardAt = Date.now();
    let timer = 0;
    let gone = false;
    const failed = (trouble: ApiError) =>
      setFleet((was) => ({
        cameras: was.cameras,
        trouble,
        // A server that does not answer signs nobody in or out.
        signedOut: trouble.status === 401 || (was.signedOut && trouble.status === 0),
        silentSince: heardAt,
      }));
    let lookedAt = 0;
    const slowness = () => ((listed?.length ?? 0) <= MANY ? 1 : slownessOfView());
    const again = () => {
      const turnOf = (time: number) => Math.floor((time / STATES_MS + 0.1) / slowness());
      const isEarly = slowness() > 1 && turnOf(Date.now()) === turnOf(lookedAt);
      if (document.hidden) document.addEventListener("visibilitychange", again, { once: true });
      else if (isEarly) timer = window.setTimeout(again, untilNext(STATES_MS));
      else void look();
    };
    const look = async () => {
      let trouble: ApiError | null = null;
      const firstList = lookedAt ? null : cameras(); // loads beside the states
      firstList?.catch(() => undefined); // reported below, unless the states fail too
      try {
        const states = new Map((await status()).map((camera) => [camera.id, camera.status]));
        const known = new Set(listed?.map(({ id }) => id));
        const hasNew = [...states.keys()].some((id) => !known.has(id));
        if (!listed || hasNew || performance.now() - listedAt >= slowness() * LIST_MS) {
          try {
            listed = await (firstList ?? cameras());
            listedAt = performance.now();
          } catch (error) {
            trouble = error as ApiError;
          }
        }
        const shown = (listed ?? [...states.keys()].map((id) => ({ id })))
          .map((camera) => ({
            name: camera.id,
            groups: [],
            labels: [],
            ...camera,
            status: (!isSwitchedOff(camera) && states.get(camera.id)) || stateWithoutReport(camera),
          }))
          .sort((a, b) => collator.compare(a.name, b.name));
        heardAt = Date.now();
        const signedOut = trouble?.status === 401;
        if (!gone) setFleet({ cameras: shown, trouble, signedOut, silentSince: null });
      } catch (error) {
        if (!gone) failed(error as ApiError);
      }
      lookedAt = Date.now();
      if (!gone) timer = window.setTimeout(again, untilNext(STATES_MS));
    };
    void look();
    return () => {
      gone = true;
      clearTimeout(timer);
      document.removeEventListener("visibilitychange", again);
    };
  }, [round]);
  return [fleet, () => setRound((was) => was + 1)];
}

/** The last report of its recorder may be older than the switch. */
const isSwitchedOff = ({ enabled }: Partial<Camera>): boolean => enabled === false;

/** No recorder reports a camera without an address. */
const stateWithoutReport = (camera: Partial<Camera>): Camera["status"] =>
  camera.has_address === false ? camera.status! : unreported(camera);

const unreported = ({ enabled = true }: Partial<Camera>): Camera["status"] => ({
  state: enabled ? "unknown" : "off",
  since: null,
  reason: enabled ? t("no recorder has reported it yet") : t("Switched off"),
  bitrate_bps: 0,
  fps: 0,
  last_packet_at: null,
});
