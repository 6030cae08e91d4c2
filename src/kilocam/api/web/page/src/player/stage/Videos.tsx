// The videos of the stage: live, the past of one camera, or of several on one clock.
import { Camera } from "../../api";
import { t } from "../../i18n";
import {
  LiveVideo,
  PicturePlaceholder,
  SnapshotView,
  hasOnlyStills,
  isRecording,
  reasonOf,
} from "../../live/LiveView";
import { useCameraName, useShared } from "../../session";
import { useFootage } from "../timeline/footage";
import { contains } from "../timeline/useShownPeriod";
import { Player } from "../usePlayer";
import { RecordedVideo } from "./RecordedVideo";
import { SyncedVideos } from "./SyncedVideos";
import { isImported } from "../../live/cameraState";

const NEAR_MS = 300_000;

export function Videos({
  player,
  listed,
  isReduced,
}: {
  player: Player;
  listed: boolean;
  isReduced: boolean;
}) {
  const { id, ids, several, video, shown } = player;
  const { isLive, now, seeks, speed, paused, setNow, goLive } = player.playback;
  const { cameras } = useShared();
  const nameOf = useCameraName();
  // Several videos need their gaps, also while the strip shows another time.
  const isApart = several && !isLive && !contains(shown, now);
  const nearby = useFootage(isApart ? ids : [], { from: now - NEAR_MS, to: now + NEAR_MS, moves: seeks });
  const onCaughtUp = player.imported ? () => undefined : goLive;
  const past = { at: now, seeks, speed, paused, sound: video.sound, onTime: setNow, onCaughtUp };
  if (!isLive && several)
    return <SyncedVideos ids={ids} footage={nearby.data ?? player.footage.data ?? []} {...past} />;
  if (!isLive) return <RecordedVideo id={id} {...past} />;
  const cameraOf = (id: string) => cameras.find((camera) => camera.id === id);
  return (
    <>
      {ids.map((each) => (
        <div key={`${each} ${video.sound}`} data-name={nameOf(each)}>
          {withoutLiveVideo(cameraOf(each), listed) || (
            <LiveVideo
              id={each}
              near={!isReduced && !video.sound && !several}
              sound={video.sound && each === id}
              onPlaying={each === id ? video.setPlaysLive : undefined}
            />
          )}
        </div>
      ))}
    </>
  );
}

/** The substitute for a camera that has no live video. */
function withoutLiveVideo(camera: Camera | undefined, listed: boolean) {
  if (!listed) return <PicturePlaceholder text={t("Loading…")} />;
  if (camera && hasOnlyStills(camera))
    return <SnapshotView id={camera.id} why={t("Its site allows no live view (edge.allow)")} />;
  if (camera?.status.state === "site_away") return <PicturePlaceholder text={t("Its site does not answer.")} />;
  return camera && !isRecording(camera) && !isImported(camera) && <PicturePlaceholder text={reasonOf(camera)} />;
}
