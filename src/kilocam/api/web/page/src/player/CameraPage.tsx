// The player: up to nine cameras, live or at a moment of the past, above their timeline.
import { useState } from "preact/hooks";
import { ChevronLeft, SlidersHorizontal } from "lucide-preact";
import { CameraControls } from "../controls/CameraControls";
import { CorrectionList } from "../corrections/CorrectionList";
import { ClipForm } from "../evidence/KeepFootage";
import { t } from "../i18n";
import { operates, useShared } from "../session";
import { CameraStates } from "../states/CameraStates";
import { IconButton } from "../ui/IconButton";
import { TURNED_PHONE, useMedia } from "../ui/useMedia";
import { Period } from "./address";
import { AwayFootage } from "./AwayFootage";
import { CameraFaults } from "./CameraFaults";
import { EventPanel } from "./EventPanel";
import { FetchFromSite } from "./FetchFromSite";
import { WhyPanel } from "./objects/WhyPanel";
import { OpenedIncident } from "../review/Reading";
import { OtherCameras } from "./OtherCameras";
import { PlayerBar } from "./PlayerBar";
import { PlayerHeader } from "./PlayerHeader";
import { usePlayerKeys } from "./playerKeys";
import { RulesEditor } from "../rules/RulesEditor";
import { Stage } from "./stage/Stage";
import { SubStreamOffer } from "./SubStreamOffer";
import { stripHeight } from "./timeline/drawStrip";
import { GapList } from "./timeline/GapList";
import { Timeline } from "./timeline/Timeline";
import { UnanalysedNote } from "./timeline/UnanalysedNote";
import { Player, usePlayer } from "./usePlayer";
import "./player.css";

export { isCameraId } from "./address";
import { ErasePanel } from "../erasing/ErasePanel";
import { FilmSummary } from "../importing/FilmSummary";
import { isImported } from "../live/cameraState";
import { TurnedAwayNote } from "../live/TurnedAway";
import { LastImport } from "../importing/ImportReport";

type Props = {
  id: string;
  listed: boolean; // whether the list has come, so that no `camera` means none of this name
  query: URLSearchParams;
  silentSince: number | null; // the camera's state is as old as this
};

export function CameraPage({ id, query, listed, silentSince }: Props) {
  const player = usePlayer(id, query);
  const { ids, camera, several, rules, clip } = player;
  const { session } = useShared();
  const isMasked = rules.rules.some((rule) => rule.kind === "mask");
  usePlayerKeys(player);
  // A camera that was removed is not listed either, but its footage is there.
  if (listed && !camera && player.footage.trouble?.status === 404) return <NoCamera id={id} />;
  return (
    <section
      class={rules.draft ? "player draws-rule" : "player"}
      style={{ "--strip": `${stripHeight(ids.length)}px` }}
    >
      <PlayerHeader {...{ player, silentSince }} />
      <PlayerView {...{ player, listed }} />
      <div class="player-side">
        {clip && <ClipPanel {...{ player, clip }} />}
        {player.explains && <WhyPanel player={player} />}
        {!several && <CameraFaults camera={camera} onSeek={player.playback.seek} />}
        {isMasked && <TurnedAwayNote id={id} at={player.playback.isLive ? undefined : player.playback.now} />}
        {player.playback.isLive && !several && !isImported(camera) && <CameraControls {...{ id, isMasked }} />}
        {query.has("film") && player.film && <LastImport camera={id} from={player.film.from} />}
        <OpenedIncident event={player.event} />
        <EventPanel player={player} />
      </div>
      <div class="player-below">
        <FootageNotes player={player} />
        {player.film && <FilmSummary player={player} film={player.film} />}
        <OtherCameras player={player} />
        {!several && camera && !isImported(camera) && <SubStreamOffer camera={camera} />}
      </div>
      {!several && (
        <div class="player-rules">
          <CameraStates camera={id} />
          <RulesEditor camera={id} {...rules} />
          {operates(session, id) && <CorrectionList camera={id} />}
        </div>
      )}
    </section>
  );
}

/** What fills the screen on request, and on a turned phone. There a tap shows the timeline. */
function PlayerView({ player, listed }: { player: Player; listed: boolean }) {
  const isTurned = useMedia(TURNED_PHONE) && !player.clip && !player.rules.draft;
  const [hasControls, setControls] = useState(false);
  const toggle = () => setControls(isTurned && !hasControls);
  return (
    <div class={isTurned ? "player-view turned" : "player-view"}>
      <Stage {...{ player, listed }} onTap={toggle} />
      {isTurned && (
        <div class="turned-buttons">
          <IconButton icon={ChevronLeft} label={t("All cameras")} href="#/" />
          <IconButton icon={SlidersHorizontal} label={t("Timeline")} pressed={hasControls} onClick={toggle} />
        </div>
      )}
      <div class="player-deck" hidden={isTurned && !hasControls}>
        <Timeline player={player} />
        <PlayerBar player={player} />
      </div>
    </div>
  );
}

function ClipPanel({ player, clip }: { player: Player; clip: Period }) {
  const change = (typed: Period) => {
    player.select({ clip: typed });
    player.shown.frame(typed);
  };
  if (player.erases) return <ErasePanel id={player.id} period={clip} onChange={change} onCancel={player.toggleClip} />;
  return (
    <section class="card clip-panel" aria-label={t("Save a clip")}>
      <ClipForm cameras={player.ids} {...clip} onChange={change} onCancel={player.toggleClip} />
    </section>
  );
}

function FootageNotes({ player }: { player: Player }) {
  const { id, footage, playback, video } = player;
  const found = footage.data?.[0] ?? null;
  const restart = () => video.change({ fetches: video.fetches + 1 });
  return (
    <>
      {!playback.isLive && <FetchFromSite id={id} at={playback.now} found={found} onHere={restart} />}
      {footage.trouble ? (
        <p class="trouble">{footage.trouble.message}</p>
      ) : (
        <GapList found={found} onSeek={playback.seek}>
          <UnanalysedNote player={player} />
        </GapList>
      )}
      <AwayFootage found={found} onSeek={playback.seek} />
    </>
  );
}

function NoCamera({ id }: { id: string }) {
  return (
    <div class="note">
      <h1>{t("There is no camera “{0}”", id)}</h1>
      <p>{t("It was removed, or the address is mistyped.")}</p>
      <a class="button" href="#/">
        {t("All cameras")}
      </a>
    </div>
  );
}
