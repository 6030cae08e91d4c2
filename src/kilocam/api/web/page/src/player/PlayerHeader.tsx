// The camera's name, and what can be done with its footage.
import * as icons from "lucide-preact";
import { Camera, clipUrl, iso, snapshotUrl } from "../api";
import { exportFile } from "../evidence/ExportFile";
import { formatBitrate } from "../format";
import { t } from "../i18n";
import { CameraStateLabel, isRecording } from "../live/LiveView";
import { NextIncident } from "../review/NextIncident";
import { playerOrigin } from "../route";
import { AddRuleItem, AddRuleMenu } from "../rules/RulesEditor";
import { isOperator, operates, useCameraName, useShared } from "../session";
import { DataSaverButton } from "../ui/DataSaver";
import { openDialog } from "../ui/Dialog";
import { IconButton } from "../ui/IconButton";
import { Menu, MenuItem } from "../ui/Menu";
import { PHONE, useMedia } from "../ui/useMedia";
import { showKeys } from "./playerKeys";
import { Player } from "./usePlayer";
import { linkToFilm } from "./address";
import { isImported } from "../live/cameraState";

const DAY_MS = 86_400_000;
type ExportName = "get_clip" | "get_timelapse";

export function PlayerHeader({ player, silentSince }: { player: Player; silentSince: number | null }) {
  const { id, ids, camera, several, clip, video, rules } = player;
  const mayDraw = operates(useShared().session, id) && !several && rules.isLoaded;
  const showLabel = !useMedia(PHONE);
  const isWide = useMedia("(min-width: 1000px)");
  const origin = playerOrigin();
  const toList = /^#\/\w/.test(origin);
  const showsState = isImported(camera)
    ? showLabel
    : camera && (!isRecording(camera) || camera.status.reason || camera.status.sub_stream_problem);
  // A narrow window has them in the menu, so that the name stays whole. One that is on stays in sight.
  const tools = several
    ? []
    : [
        { icon: icons.ScanSearch, label: t("Who passed here?"), pressed: player.isDrawing || !!player.area, onClick: player.toggleArea },
        { icon: icons.CircleHelp, label: t("Why?"), pressed: player.explains, onClick: player.toggleWhy },
      ];
  return (
    <div class="player-header">
      <IconButton icon={icons.ChevronLeft} label={toList ? t("Back") : t("All cameras")} href={origin || "#/"} />
      <h1>{ids.map(useCameraName()).join(", ")}</h1>
      {(showsState || silentSince !== null) && <CameraStateLabel {...{ camera, silentSince }} />}
      {origin.startsWith("#/review") && <NextIncident showLabel={isWide} />}
      {tools.map((tool) => (isWide || tool.pressed) && <IconButton key={tool.label} {...tool} showLabel={isWide} />)}
      {mayDraw && isWide && <AddRuleMenu {...rules} camera={id} />}
      {player.maySave && (
        <IconButton
          icon={icons.Scissors}
          label={t("Save a clip")}
          showLabel={showLabel}
          class={clip ? "" : "main"}
          pressed={!!clip && !player.erases}
          onClick={player.erases ? () => player.markClip(false) : player.toggleClip}
        />
      )}
      <Menu label={t("More")}>
        {tools.map((tool) => !isWide && !tool.pressed && <MenuItem key={tool.label} {...tool} />)}
        {mayDraw && !isWide && <AddRuleItem {...rules} camera={id} />}
        {!several && <CameraItems player={player} />}
        <IconButton
          icon={icons.Scan}
          label={t("Mark all objects")}
          showLabel
          pressed={player.marksAll}
          onClick={player.toggleObjects}
        />
        <IconButton
          icon={icons.ZoomIn}
          label={t("Zoom the picture")}
          showLabel
          onClick={() => player.zoom.enlarge(2)}
        />
        <IconButton icon={icons.Keyboard} label={t("Keys")} showLabel onClick={showKeys} />
        <DataSaverButton saves={video.saves} onChoose={(saves) => video.change({ saves })} />
        {player.mayErase && (
          <IconButton icon={icons.Eraser} label={t("Erase footage")} showLabel onClick={() => player.markClip(true)} />
        )}
      </Menu>
    </div>
  );
}

function CameraItems({ player: { id, camera, clip, video, playback, imported } }: { player: Player }) {
  const { session } = useShared();
  const { now, isLive } = playback;
  const { from, to } = clip ?? { from: now - 30_000, to: now + 30_000 };
  const files = [
    [icons.Image, t("Open this picture"), snapshotUrl(id, isLive ? null : now)],
    [icons.Download, clip ? t("Open the clip as MP4") : t("Open this minute as MP4"), clipUrl(id, from, to)],
  ] as const;
  const exportItem = (icon: icons.LucideIcon, label: string, start: number, end: number, name: ExportName) => {
    const begin = () => exportFile(label, name, { id, from: iso(start), to: iso(end) });
    return <IconButton {...{ icon, label }} showLabel onClick={begin} />;
  };
  return (
    <>
      <IconButton icon={icons.ChartColumn} label={t("Charts")} showLabel href={`#/charts?camera=${id}`} />
      {files.map(([Icon, label, href]) => (
        <a key={label} href={href} target="_blank">
          <Icon aria-hidden="true" /> {label}
        </a>
      ))}
      {clip && exportItem(icons.FileDown, t("Export the clip as MP4"), from, to, "get_clip")}
      {exportItem(icons.FastForward, t("Time-lapse of 24 hours"), now - DAY_MS, now, "get_timelapse")}
      <IconButton icon={icons.Spline} label={t("Rules")} showLabel onClick={showRules} />
      {camera && isOperator(session) && (
        <IconButton
          icon={icons.Settings}
          label={t("Camera settings")}
          showLabel
          href={`#/settings/cameras?camera=${id}`}
        />
      )}
      {camera?.imported && (
        <IconButton
          icon={icons.Film}
          label={t("All imported footage")}
          showLabel
          href={linkToFilm({ camera: id, from: camera.imported.start, to: camera.imported.end })}
        />
      )}
      {camera && !imported && (
        <IconButton
          icon={icons.Info}
          label={t("Stream details")}
          showLabel
          onClick={() => showDetails(camera)}
        />
      )}
      {camera?.record === "both" && (
        <IconButton
          icon={icons.Shrink}
          label={t("Sub stream")}
          showLabel
          pressed={video.sub}
          onClick={() => video.change({ sub: !video.sub })}
        />
      )}
    </>
  );
}

function showRules(): void {
  const rules = document.querySelector(".player-rules")!;
  rules.querySelector("button")?.focus();
  requestAnimationFrame(() => rules.scrollIntoView({ block: "nearest" })); // after the menu has closed
}

const showDetails = ({ status }: Camera): void =>
  openDialog(
    t("Stream details"),
    <dl class="player-facts">
      <dt>{t("Bit rate")}</dt>
      <dd>{formatBitrate(status.bitrate_bps)}</dd>
      <dt>{t("Frames a second")}</dt>
      <dd>{Math.round(status.fps)}</dd>
      <dt>{t("Transport")}</dt>
      <dd>{status.transport?.toUpperCase() || "–"}</dd>
    </dl>,
  );
