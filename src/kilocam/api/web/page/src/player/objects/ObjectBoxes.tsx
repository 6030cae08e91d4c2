// The boxes on the videos. They go by the time of the frame on the screen, not by the player's clock.
import { RefObject } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { t } from "../../i18n";
import { colourOf, nameOfClass } from "../timeline/timelineEvents";
import { Player } from "../usePlayer";
import { formatScore, hasEvent } from "./reasons";
import { liveSights, sightAt } from "./tracks";
import { Details, SAME_PICTURE_MS, pictureAt } from "./useAnalysisDetails";
import "./objects.css";

type Frame = { at: number; aspect: number };

/** What the stage's video of this number shows; `HlsPlayer` notes each frame at its element. Live video shows the present. */
function useFrame(element: RefObject<HTMLElement | null>, index: number, isLive: boolean): Frame | null {
  const [frame, setFrame] = useState<Frame | null>(null);
  useLayoutEffect(() => {
    const grid = element.current!.closest(".stage-grid")!;
    const read = () => {
      // A live video that stands has a veil beside it.
      const video = isLive ? grid.children[index]?.querySelector<HTMLVideoElement>("video:only-child") : grid.querySelectorAll("video")[index];
      const at = isLive ? Date.now() : Number(video?.dataset.now);
      const isShown = video?.videoWidth && at && video.style.visibility !== "hidden";
      setFrame(isShown ? { at, aspect: video.videoWidth / video.videoHeight } : null);
    };
    const observer = new MutationObserver(read);
    observer.observe(grid, { subtree: true, attributeFilter: ["data-now"] });
    const timer = setInterval(read, 200); // a video that goes has no last frame
    read();
    return () => {
      observer.disconnect();
      clearInterval(timer);
    };
  }, [index, isLive]);
  return frame;
}

export function ObjectBoxes({ player }: { player: Player }) {
  return (
    <div class="stage-objects" aria-hidden="true">
      {player.details.data?.map((details, index) => <CameraBoxes key={index} {...{ player, details, index }} />)}
    </div>
  );
}

function CameraBoxes({ player, details, index }: { player: Player; details: Details; index: number }) {
  const cell = useRef<HTMLDivElement>(null);
  const { isLive } = player.playback;
  const frame = useFrame(cell, index, isLive);
  return (
    <div ref={cell}>
      {frame && (
        <div class="object-frame" style={{ "--aspect": String(frame.aspect) }}>
          {isLive ? (
            <LiveBoxes {...{ details }} at={frame.at} />
          ) : player.explains ? (
            <PictureBoxes {...{ details }} at={frame.at} chosen={player.event} />
          ) : (
            <TrackBoxes {...{ player, details }} at={frame.at} />
          )}
        </div>
      )}
    </div>
  );
}

/** Analysis is some seconds behind, so the picture says how old its boxes are. */
function LiveBoxes({ details, at }: { details: Details; at: number }) {
  const sights = liveSights(details.tracks, at);
  const ageS = Math.max(1, ...sights.map((each) => Math.round((at - each.at) / 1000)));
  return (
    <>
      {sights.map((each) => (
        <Outline key={each.id} {...each} kind="late" />
      ))}
      {!!sights.length && <p class="box-age">{t("Boxes: {0} s ago", ageS)}</p>}
    </>
  );
}

function TrackBoxes({ player: { event, marksAll }, details, at }: { player: Player; details: Details; at: number }) {
  return (
    <>
      {details.tracks.map((track) => {
        const sight = (marksAll || track.id === event) && sightAt(track, at);
        return sight && <Outline key={track.id} {...sight} label={track.label} kind={track.id === event ? "chosen" : "event"} />;
      })}
    </>
  );
}

/** Without details, the tracks still show what has an event. */
function PictureBoxes({ details, at, chosen }: { details: Details; at: number; chosen: string }) {
  const picture = pictureAt(details, at);
  const others = details.tracks.filter(({ id }) => !picture?.boxes.some((each) => each.event_id === id));
  const kindOf = (id: string) => (id === chosen ? "chosen" : "event");
  return (
    <>
      {picture && (
        <div class={Math.abs(picture.at - at) < SAME_PICTURE_MS ? "" : "other-picture"}>
          {picture.motion.map((box) => (
            <div class="motion-area" data-testid="motion-area" style={placeOf(box)} />
          ))}
          {picture.boxes.map((each, n) => (
            <Outline {...each} label={each.class} number={n + 1} kind={hasEvent(each) ? kindOf(each.event_id) : "silent"} />
          ))}
        </div>
      )}
      {others.map((track) => {
        const sight = sightAt(track, at);
        return sight && <Outline key={track.id} {...sight} label={track.label} kind={kindOf(track.id)} />;
      })}
    </>
  );
}

function placeOf(box: number[]) {
  const [left, top, width, height] = box.map((each) => `${100 * each}%`);
  return { left, top, width, height };
}

type OutlineProps = { box: number[]; label: string; score: number; kind: "chosen" | "event" | "silent" | "late"; number?: number };

function Outline({ box, label, score, kind, number }: OutlineProps) {
  const [x = 0, y = 0, width = 0] = box;
  return (
    <div
      class="object-box"
      data-testid="object-box"
      data-kind={kind}
      style={{ ...placeOf(box), "--colour": `var(--${colourOf(label)})`, "--top": String(y) }}
    >
      <span class={x + width / 2 > 0.7 ? "at-right" : ""}>
        {number && `${number} · `}
        <span>{nameOfClass(label)} </span>
        {kind !== "late" && formatScore(score)}
      </span>
    </div>
  );
}
