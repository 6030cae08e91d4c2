// The controls above the wall: which cameras it shows, and how.
import { useEffect, useState } from "preact/hooks";
import { DoorOpen, TriangleAlert } from "lucide-preact";
import { Camera } from "../api";
import { Choose, WallChoice } from "./useWallChoice";
import { DataSaverButton } from "../ui/DataSaver";
import { FullScreenButton } from "./LiveView";
import { IconButton } from "../ui/IconButton";
import { LayoutForm } from "./Layouts";
import { LayoutOut } from "../operations";
import { Menu } from "../ui/Menu";
import { PHONE, useMedia } from "../ui/useMedia";
import { formatMinute, formatMoment } from "../format";
import { groupsOf, isOperator, useShared } from "../session";
import { hasFault, summaryOf } from "./cameraState";
import { openDialog } from "../ui/Dialog";
import { useRotation } from "./Pager";
import { t } from "../i18n";

const MAX_UNSEARCHED = 8; // a phone shows so many cameras at once

type Chosen = { choice: WallChoice; choose: Choose };
type FilterProps = Chosen & { inView: Camera[]; layouts: LayoutOut[]; silentSince: number | null };

export function WallFilters({ choice, choose, inView, layouts, silentSince }: FilterProps) {
  const { cameras, session } = useShared();
  const ill = inView.filter(hasFault).length;
  const few = useMedia(PHONE) && !session.live_only ? MAX_UNSEARCHED : 1;
  return (
    <>
      <ViewChoice {...{ choice, choose, layouts }} />
      {(cameras.length > few || choice.find) && (
        <input
          type="search"
          aria-label={t("Find a camera")}
          placeholder={t("Find a camera")}
          value={choice.find}
          onInput={(event) => choose({ find: event.currentTarget.value, page: "" })}
        />
      )}
      {((ill > 0 && cameras.length > 1) || choice.only) && (
        <IconButton
          icon={TriangleAlert}
          class="wall-problems"
          label={t("With problems: {0}", ill)}
          pressed={!!choice.only}
          onClick={() => choose({ only: choice.only ? "" : "problems", page: "" })}
          showLabel
        />
      )}
      <span class={`wall-summary ${silentSince === null ? "dim" : "trouble"}`} data-testid="summary">
        {silentSince === null
          ? summaryOf(inView)
          : t("No news of the cameras since {0}", formatMoment(silentSince))}
      </span>
      {session.live_only && <WallClock />}
    </>
  );
}

function WallClock() {
  const [minute, setMinute] = useState(formatMinute(Date.now()));
  useEffect(() => {
    const timer = setInterval(() => setMinute(formatMinute(Date.now())), 1000);
    return () => clearInterval(timer);
  }, []);
  return <time>{minute}</time>;
}

function withCounts(name: string, cameras: Camera[]): string {
  const ill = cameras.filter(hasFault).length;
  return ill ? t("{0} ({1}, {2} with problems)", name, cameras.length, ill) : `${name} (${cameras.length})`;
}

function ViewChoice({ choice, choose, layouts }: Chosen & { layouts: LayoutOut[] }) {
  const { cameras } = useShared();
  const inGroup = (name: string) => cameras.filter(({ groups }) => groups.includes(name));
  const views = [
    ...layouts.map(({ id, name }) => [id, name]),
    ...groupsOf(cameras).map((name) => [`group:${name}`, withCounts(name, inGroup(name))]),
  ];
  if (!views.length) return null;
  return (
    <select
      aria-label={t("Group or layout")}
      value={views.some(([view]) => view === choice.view) ? choice.view : ""}
      onChange={(event) => choose({ view: event.currentTarget.value, page: "" })}
    >
      <option value="">{t("All cameras")}</option>
      {views.map(([view, title]) => (
        <option key={view} value={view}>
          {title}
        </option>
      ))}
    </select>
  );
}

type MenuProps = Chosen & {
  found: Camera[];
  layout?: LayoutOut;
  enlarges: boolean;
  saves: boolean;
  setSaves: (saves: boolean) => void;
  reload: () => void;
};

export function WallMenu({ choice, choose, found, layout, enlarges, saves, setSaves, reload }: MenuProps) {
  const { cameras, session } = useShared();
  const isPhone = useMedia(PHONE);
  const own = layout?.shared && !isOperator(session) ? undefined : layout;
  const show = (view: string) => {
    choose({ view, page: "" });
    reload();
  };
  const shown = found.length > 64 ? [] : found.map(({ id }) => id);
  const editLayout = () => openDialog(t("Layout"), <LayoutForm layout={own} {...{ shown, show }} />);
  return (
    <div class="wall-tools">
      {!session.live_only && <IconButton icon={DoorOpen} label={t("States")} href="#/states" showLabel />}
      <FullScreenButton of="main" />
      <Menu label={t("Wall options")}>
        {cameras.length > 1 && <Arrangement {...{ choice, choose, enlarges }} />}
        {!session.live_only && !saves && !isPhone && (
          <label>
            {t("Latest events")}
            <input
              type="checkbox"
              checked={!choice.strip}
              onChange={() => choose({ strip: choice.strip ? "" : "off" })}
            />
          </label>
        )}
        <DataSaverButton saves={saves} onChoose={setSaves} />
        {cameras.length > 1 && !session.live_only && (
          <button onClick={editLayout}>{own ? t("Change the layout") : t("Save a layout")}</button>
        )}
      </Menu>
    </div>
  );
}

/** The usual numbers, and that of the address. */
const options = (usual: number[], chosen: number, unit = "") =>
  [...new Set([...usual, chosen])]
    .filter((each) => each > 0)
    .map((each) => <option key={each} value={each}>{`${each}${unit}`}</option>);

function Arrangement({ choice, choose, enlarges }: Chosen & { enlarges: boolean }) {
  const seconds = useRotation(choice);
  return (
    <>
      <label>
        {t("Cameras on a page")}
        <select value={choice.tiles} onChange={(event) => choose({ tiles: event.currentTarget.value, page: "" })}>
          <option value="">{t("As many as fit")}</option>
          {options([1, 4, 6, 9, 16, 36, 64], parseInt(choice.tiles))}
        </select>
      </label>
      <label>
        {t("Next page after")}
        <select value={seconds} onChange={(event) => choose({ rotate: event.currentTarget.value })}>
          <option value="0">{t("Never")}</option>
          {options([10, 20, 60], seconds, " s")}
        </select>
      </label>
      <label>
        {t("Enlarge the camera with activity")}
        <input type="checkbox" checked={enlarges} onChange={() => choose({ enlarge: enlarges ? "off" : "on" })} />
      </label>
    </>
  );
}
