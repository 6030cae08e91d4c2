// Picture, time and events of the moment under the pointer.
import { useLayoutEffect } from "preact/hooks";
import { formatClock, formatDate } from "../../format";
import { Period } from "../address";
import { LatestPicture, previewUrl } from "../LatestPicture";
import { holdQueuedPictures } from "../QueuedPicture";
import { Lane } from "./drawStrip";
import { explainMoment, isInside } from "./footage";
import { colourOf, countClasses, nameOfClass } from "./timelineEvents";
import { explainUnanalysed } from "./unanalysed";
import { timeAt } from "./useShownPeriod";

type Props = { id: string; lane: Lane; shown: Period; share: number };

export function HoverCard({ id, lane: { footage, unanalysed, marks }, shown, share }: Props) {
  useLayoutEffect(holdQueuedPictures, [share]);
  const at = timeAt(shown, share);
  const near = (shown.to - shown.from) / 400;
  const events = marks.filter(({ from, to }) => from - near <= at && at <= to + near);
  const range = footage?.ranges.find((each) => isInside(each, at));
  // Round times come from the browser's cache when the pointer returns.
  const step = 1000 * 2 ** Math.max(0, Math.floor(Math.log2(near / 1000)));
  const round = Math.round(at / step) * step;
  // In a long span one pixel is minutes, so the picture shows the event that is drawn there.
  const event = step > 2000 && events.find(({ from }) => Math.abs(from - at) <= near);
  const wanted = event ? Math.min(event.to, event.from + 2000) : round;
  const problem = footage && explainMoment(footage, at);
  const missed = unanalysed.find(({ from, to }) => from - near <= at && at <= to + near);
  return (
    <div class="hover-line" style={{ "--at": `${share * 100}%` }}>
      <div class="hover-card" data-testid="hint">
        {range && (
          <LatestPicture
            key={id}
            url={previewUrl(id, isInside(range, wanted) ? wanted : at)}
            testId="hover-picture"
          />
        )}
        <p>
          <small>{formatDate(at)}</small> <b>{formatClock(at)}</b>
          {countClasses(events)
            .slice(0, 3)
            .map(([label, count]) => (
              <span key={label}>
                <i style={{ color: `var(--${colourOf(label)})` }} /> {nameOfClass(label, count)}
              </span>
            ))}
          {problem && <em>{problem}</em>}
          {missed && range && <em class="missed">{explainUnanalysed(missed)}</em>}
        </p>
      </div>
    </div>
  );
}
