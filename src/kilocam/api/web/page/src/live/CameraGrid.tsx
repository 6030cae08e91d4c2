// The wall: all cameras, a group or a layout. It fits the window; what does not fit is on further pages.
import { useEffect, useRef, useState } from "preact/hooks";
import { Cctv, CircleCheck, SearchX } from "lucide-preact";
import { addCamera } from "../settings/AddCamera";
import { Camera, api } from "../api";
import { Choose, WallChoice, useWallChoice } from "./useWallChoice";
import { EmptyState } from "../ui/EmptyState";
import { LayoutOut } from "../operations";
import { Overview } from "./Overview";
import { PHONE, useMedia } from "../ui/useMedia";
import { Pager, usePages } from "./Pager";
import { RecentStrip } from "./RecentStrip";
import { SitePlan } from "./Layouts";
import { Tiles } from "./Tiles";
import { WallFilters, WallMenu } from "./WallBar";
import { capacityOf } from "./arrangement";
import { faultsFirst, hasFault, matches } from "./cameraState";
import { isDataSaverOn } from "../ui/DataSaver";
import { isOperator, useRegionCameras, useShared } from "../session";
import { useLoad } from "../ui/useLoad";
import { useRoom } from "./useRoom";
import { t } from "../i18n";
import { ImportButton } from "../importing/ImportDialog";
import "./wall.css";

const ACTIVE_MS = 3000;
const MIN_TO_ENLARGE = 5; // fewer tiles are all large
const MIN_ROOM_PX = 640; // on a phone, a large tile leaves too little for the others
const MAX_FEW = 4; // so many fit below a phone's overview
const HELD_MS = 3000;

type Given = { silentSince: number | null };

export function CameraGrid({ silentSince }: Given) {
  const { cameras, session } = useShared();
  const hasOverview = useMedia(PHONE) && !session.live_only;
  if (!cameras.length) return <NoCameras mayAdd={isOperator(session)} />;
  return (
    <>
      <h1 class="visually-hidden">{t("Cameras")}</h1>
      {hasOverview && <Overview />}
      <Wall silentSince={silentSince} />
    </>
  );
}

function Wall({ silentSince }: Given) {
  const { session } = useShared();
  const isPhone = useMedia(PHONE);
  const cameras = useRegionCameras();
  const [choice, choose] = useWallChoice();
  const [saves, setSaves] = useState(isDataSaverOn);
  const layouts = useLoad(async () => (await api("list_layouts", {})).items, [], 60_000);
  const activity = useLoad(() => api("list_active_cameras", {}), [], ACTIVE_MS);
  const active = (!activity.trouble && activity.data?.items) || [];
  const [page, area] = [useRef<HTMLDivElement>(null), useRef<HTMLDivElement>(null)];
  const room = useRoom(page, area);
  const isHeld = useHeld(area);

  const layout = layouts.data?.find(({ id }) => id === choice.view);
  const inView = camerasInView(cameras, choice.view, layout);
  const found = inView.filter((each) => (!choice.only || hasFault(each)) && matches(each, choice.find));
  const pages = usePages(faultsFirst(found), capacityOf(room), { choice, choose, isHeld });
  const hasRoom = pages.shown.length >= MIN_TO_ENLARGE && room.width >= MIN_ROOM_PX;
  const enlarges = choice.enlarge ? choice.enlarge === "on" : hasRoom;
  return (
    <div ref={page} class={inView.length > MAX_FEW ? "live-wall many" : "live-wall"}>
      <div class="wall-bar">
        <WallFilters {...{ choice, choose, inView, silentSince }} layouts={layouts.data ?? []} />
        <Pager {...pages} />
        <WallMenu {...{ choice, choose, found, layout, enlarges, saves, setSaves }} reload={layouts.reload} />
      </div>
      <div class="wall-body">
        {layout?.has_plan && (
          <SitePlan key={layout.id} {...{ layout, active }} cameras={found} reload={layouts.reload} />
        )}
        <div ref={area} class="wall-room" data-testid="wall" {...pages.swipe}>
          {!found.length && <NothingFound {...{ choice, choose }} />}
          {found.length > 0 && room.width > 0 && (
            <Tiles cameras={pages.shown} {...{ room, active, enlarges, saves, isHeld }} />
          )}
        </div>
      </div>
      {!session.live_only && !choice.strip && !saves && !isPhone && <RecentStrip cameras={inView} />}
    </div>
  );
}

function camerasInView(cameras: Camera[], view: string, layout?: LayoutOut): Camera[] {
  const byId = new Map(cameras.map((each) => [each.id, each]));
  if (layout) return [...new Set(layout.cameras)].flatMap((id) => byId.get(id) ?? []);
  const inGroup = cameras.filter(({ groups }) => groups.some((name) => view === `group:${name}`));
  return inGroup.length ? inGroup : cameras;
}

/** Whether the user has just moved over the tiles, which must then stay where they are. */
function useHeld(area: { current: HTMLElement | null }): () => boolean {
  const used = useRef(0);
  useEffect(() => {
    for (const name of ["pointermove", "pointerdown", "focusin"])
      area.current?.addEventListener(name, () => (used.current = Date.now()));
  }, []);
  return () => Date.now() - used.current < HELD_MS;
}

function NothingFound({ choice, choose }: { choice: WallChoice; choose: Choose }) {
  const typed = choice.find.trim();
  return (
    <EmptyState
      icon={typed ? SearchX : CircleCheck}
      title={typed ? t("No camera’s name or state has “{0}” in it.", typed) : t("No camera has a problem.")}
    >
      <button onClick={() => choose({ find: "", only: "", view: "" })}>{t("All cameras")}</button>
    </EmptyState>
  );
}

function NoCameras({ mayAdd }: { mayAdd: boolean }) {
  return (
    <EmptyState icon={Cctv} title={t("No cameras yet")}>
      <p>
        {mayAdd
          ? t("You need the address of the camera, and its user and password.")
          : t("Ask an administrator for access to a camera.")}
      </p>
      {mayAdd && (
        <button class="main" onClick={addCamera}>
          {t("Add your first camera")}
        </button>
      )}
      <ImportButton />
    </EmptyState>
  );
}
