import assert from "node:assert/strict";
import { test } from "node:test";
import { liveSights, sightAt } from "page/player/objects/tracks";
import { explainMoment } from "page/player/timeline/footage";
import { countClasses } from "page/player/timeline/timelineEvents";
import { canBeAnalysed, cutToFootage, sumMissed } from "page/player/timeline/unanalysed";
import { renewalMs } from "page/player/timeline/usePeriodLoad";
import { place, shareOf, timeAt } from "page/player/timeline/useShownPeriod";

const span = (fromS: number, toS: number) => ({ start: new Date(fromS * 1000).toISOString(), end: new Date(toS * 1000).toISOString() });
const FOOTAGE = {
  ranges: [span(0, 100), span(200, 300)],
  at_site: [span(400, 500)],
  away: [],
  key_frames_only: [span(0, 10)],
  gaps: [{ ...span(100, 150), cause: "disk_full" }, { ...span(150, 200), cause: "erased" }, { ...span(300, 400), cause: "unknown" }],
};
const cut = (fromS: number, toS: number, cause: string, skipped_s: number | null = null) =>
  cutToFootage({ items: [{ ...span(fromS, toS), cause, skipped_s }], usual_s: 10 }, FOOTAGE);

test("only time with footage counts as not analysed", () => {
  const parts = cut(50, 450, "missed");
  assert.deepEqual(parts.map(({ from, to }) => [from / 1000, to / 1000]), [[50, 100], [200, 300], [400, 450]]);
  assert.equal(sumMissed(parts), 200_000);
});

test("the seconds around a gap are usual, but each skipped window counts", () => {
  assert.deepEqual(cut(97, 204, "missed"), []);
  assert.equal(sumMissed(cut(20, 22, "overload", 2)), 2000);
  assert.equal(sumMissed(cut(20, 80, "overload", 30)), 30_000);
});

test("what waits for live analysis is not offered", () => {
  assert.deepEqual(["waiting", "codec", "missed"].map((cause) => cut(0, 50, cause).some(canBeAnalysed)), [false, false, true]);
});

test("a moment says why it has no ordinary footage", () => {
  assert.deepEqual(
    [5, 50, 100, 150, 300, 400].map((second) => explainMoment(FOOTAGE, second * 1000)),
    ["only key frames are kept", "", "nothing recorded: disk full", "erased", "nothing recorded", "recorded at the site"],
  );
});

test("the strip keeps a moment under the pointer, within its limits", () => {
  const at = Date.now() - 86_400_000;
  const shown = place(at, 0.25, 600_000, 0);
  assert.deepEqual([timeAt(shown, 0.25), shareOf(shown, at), shown.endsNow], [at, 0.25, false]);
  const lengths = [-5, 1e12].map((wanted) => place(at, 0.5, wanted, 0)).map(({ from, to }) => to - from);
  assert.deepEqual(lengths, [30_000, 7 * 86_400_000]);
  const future = place(Date.now() + 1e9, 0.5, 600_000, 0, true);
  assert.deepEqual([future.to - Date.now(), future.endsNow, future.isMoved], [24_000, true, false]);
});

test("a long span is loaded seldom", () => {
  assert.deepEqual([60_000, 7 * 86_400_000].map((to) => renewalMs({ from: 0, to })), [4000, 60_000]);
});

test("classes are counted, the most frequent first", () => {
  const marks = [{ label: "car", events: 2 }, { label: "dog", events: 3 }, { label: "car", events: 2 }];
  assert.deepEqual(countClasses(marks), [["car", 4], ["dog", 3]]);
});

const track = (...sights: [number, number][]) => ({ sights: sights.map(([at, x]) => ({ at, score: 1, box: [x, 0, 0.25, 0.25] })) });

test("a box moves between near pictures, and is not guessed between far ones", () => {
  assert.equal(sightAt(track([0, 0], [2000, 0.5]), 1000)?.box[0], 0.25);
  assert.equal(sightAt(track([0, 0], [20_000, 0.5]), 10_000), undefined);
  assert.equal(sightAt(track([0, 0], [20_000, 0]), 10_000)?.box[0], 0);
});

test("live video has the newest box, unless that is stale, or its object has left or is parked", () => {
  const times = (now: number, ...tracks: object[]) => liveSights(tracks, now).map(({ at }) => at);
  assert.deepEqual(times(5000, track([0, 0], [2000, 0.5])), [2000]);
  assert.deepEqual(times(10_001, track([0, 0], [2000, 0.5])), []);
  assert.deepEqual(times(6000, track([2000, 0]), track([5000, 0])), [5000]);
  assert.deepEqual(times(33_000, track([0, 0], [30_000, 0])), []);
});
