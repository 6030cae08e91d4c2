// Paints the strip: a lane for each camera with footage, gaps, events and hits, and times below.
import { Footage, Gap, Span } from "../../api";
import { formatClock, formatDate, formatMinute, fullSteps, midnight } from "../../format";
import { HAS_12_HOURS, t } from "../../i18n";
import { Period } from "../address";
import { causeOf, isErased, isExpired, isFault } from "./footage";
import { ListedEvent, Mark, colourOf } from "./timelineEvents";
import { Unanalysed } from "./unanalysed";
import { shareOf } from "./useShownPeriod";

const STEPS_S = [1, 5, 10, 30, 60, 120, 300, 600, 1800, 3600, 10_800, 21_600, 43_200, 86_400];
const LABEL_PX = 70;
const SECONDS_LABEL_PX = HAS_12_HOURS ? 84 : LABEL_PX;
const AXIS_PX = 20;
const HEAD_PX = 10; // above each bar, for the pins of hits
const MARK_PX = 5;
const MIN_HEIGHT_PX = 7;
const ROWS = ["person", "vehicle", "animal", "other", "bad"];

export const laneHeight = (lanes: number): number => (lanes === 1 ? 54 : lanes < 5 ? 36 : 24);
export const stripHeight = (lanes: number): number => lanes * laneHeight(lanes) + AXIS_PX;

export type Lane = { footage?: Footage; unanalysed: Unanalysed[]; marks: Mark[]; hits?: ListedEvent[] };
type Painter = {
  context: CanvasRenderingContext2D;
  width: number;
  height: number; // of a bar
  x: (time: number) => number;
  colour: (name: string) => string;
};

export function drawStrip(canvas: HTMLCanvasElement, shown: Period, lanes: Lane[]): void {
  const width = canvas.clientWidth;
  canvas.width = Math.round(width * devicePixelRatio);
  canvas.height = Math.round(stripHeight(lanes.length) * devicePixelRatio);
  const context = canvas.getContext("2d");
  if (!context || !width) return;
  const style = getComputedStyle(canvas);
  const colour = (name: string) => style.getPropertyValue(`--${name}`).trim();
  const height = laneHeight(lanes.length) - HEAD_PX;
  const painter = { context, width, height, colour, x: (time: number) => shareOf(shown, time) * width };
  context.scale(devicePixelRatio, devicePixelRatio);
  context.font = "11px system-ui, sans-serif";
  context.textAlign = "center";
  for (const { footage, unanalysed, marks, hits } of lanes) {
    context.translate(0, HEAD_PX);
    context.fillStyle = colour("panel");
    context.fillRect(0, 0, width, height);
    if (footage) drawFootage(painter, footage);
    drawUnanalysed(painter, unanalysed);
    drawMarks(painter, marks, hits ? 0.4 : 1);
    for (const { from, to } of unanalysed)
      drawLabel(painter, t("Not analysed"), Math.max(0, painter.x(from)), Math.min(width, painter.x(to)));
    if (footage) drawErased(painter, footage.gaps.filter(isErased));
    drawHits(painter, hits ?? []);
    context.translate(0, height);
  }
  drawTimes(painter, shown);
}

const edgesOf = ({ width, x }: Painter, { start, end }: Span) =>
  [Math.max(0, x(Date.parse(start))), Math.min(width, x(Date.parse(end)))] as const;

function fillSpans(painter: Painter, spans: Span[], style: string | CanvasPattern, alpha = 1): void {
  const { context, height } = painter;
  context.fillStyle = style;
  context.globalAlpha = alpha;
  for (const [left, right] of spans.map((span) => edgesOf(painter, span)))
    if (right > left) context.fillRect(left, 0, Math.max(2, right - left), height);
}

function drawFootage(painter: Painter, footage: Footage): void {
  const { context, colour } = painter;
  const fill = fillSpans.bind(null, painter);
  fill(footage.ranges, colour("recorded"), 0.75);
  fill(footage.gaps.filter(isExpired), colour("recorded"), 0.25);
  fill(footage.key_frames_only, stripes(context, colour("panel"), 0));
  fill(footage.at_site, colour("at-site"));
  fill(footage.away, colour("away"));
  drawGaps(painter, footage.gaps.filter(isFault), "gap");
}

/** Its hatching leans the other way than that of gaps, so that colour is not the only difference. */
function drawUnanalysed({ context, height, x, colour }: Painter, parts: Unanalysed[]): void {
  if (!parts.length) return;
  context.fillStyle = stripes(context, colour("warn"), -45);
  for (const { from, to, missedMs } of parts) {
    context.globalAlpha = 0.25 + (0.3 * missedMs) / (to - from);
    context.fillRect(x(from), 0, Math.max(2, x(to) - x(from)), height);
  }
  context.globalAlpha = 1;
}

/** It covers the mark of an event that goes on after it. */
function drawErased(painter: Painter, gaps: Gap[]): void {
  fillSpans(painter, gaps, painter.colour("panel"));
  drawGaps(painter, gaps, "dim");
}

function drawGaps(painter: Painter, gaps: Gap[], colourName: string): void {
  if (!gaps.length) return;
  const { context, colour } = painter;
  fillSpans(painter, gaps, stripes(context, colour(colourName), 45));
  for (const gap of gaps) {
    const [left, right] = edgesOf(painter, gap);
    context.fillStyle = colour(colourName); // above the bar, where no marks cover a short gap
    if (right > left) context.fillRect(left, -3, Math.max(3, right - left), 3);
    drawLabel(painter, causeOf(gap), left, right);
  }
}

/** Only where it fits. */
function drawLabel({ context, height, colour }: Painter, text: string, left: number, right: number): void {
  const needed = context.measureText(text).width + 10;
  if (right - left < needed + 8) return;
  context.fillStyle = colour("panel");
  context.fillRect((left + right - needed) / 2, height / 2 - 7, needed, 14);
  context.fillStyle = colour("text");
  context.fillText(text, (left + right) / 2, height / 2 + 4);
}

/** Each colour has a row, so a parked car hides nobody. A mark is as high as its events are many. */
function drawMarks({ context, width, height, x, colour }: Painter, marks: Mark[], alpha: number): void {
  const rows = ROWS.map((name) => marks.filter(({ label }) => colourOf(label) === name)).filter(
    (row) => row.length,
  );
  const pitch = (height - 3) / rows.length;
  rows.forEach((row, n) => {
    const most = Math.max(...row.map(({ events }) => events));
    const isCrowded = 2 * row.length * MARK_PX > width; // thin marks then make a histogram
    const least = Math.min(isCrowded ? 2 : MIN_HEIGHT_PX, pitch - 1);
    context.fillStyle = colour(colourOf(row[0]!.label));
    for (const { from, to, events } of row) {
      const [left, right] = [Math.max(0, x(from)), Math.min(width, x(to))];
      const size = least + ((pitch - 1 - least) * events) / most;
      const top = 2 + n * pitch + (pitch - 1 - size) / 2;
      context.globalAlpha = 0.4 * alpha;
      if (right > left) context.fillRect(left, top, right - left, size);
      context.globalAlpha = alpha;
      context.fillRect(x(from), top, isCrowded ? 2 : MARK_PX, size);
    }
  });
  context.globalAlpha = 1;
}

function drawHits({ context, height, x, colour }: Painter, hits: ListedEvent[]): void {
  context.fillStyle = colour("text");
  for (const { at } of hits) {
    const left = x(Date.parse(at));
    context.fill(new Path2D(`M${left - 4.5} -8h9l-3.75 7v${height + 1}h-1.5V-1z`));
  }
}

function stripes(context: CanvasRenderingContext2D, colour: string, degrees: number): CanvasPattern {
  const tile = Object.assign(document.createElement("canvas"), { width: 6, height: 6 });
  const painter = tile.getContext("2d")!;
  painter.fillStyle = colour;
  painter.fillRect(0, 0, 2, 6);
  const pattern = context.createPattern(tile, "repeat")!;
  pattern.setTransform(new DOMMatrix().rotate(degrees));
  return pattern;
}

function drawTimes({ context, width, x, colour }: Painter, { from, to }: Period): void {
  const fits = (stepS: number) => (stepS * 1000 * width) / (to - from) >= (stepS < 60 ? SECONDS_LABEL_PX : LABEL_PX);
  const step = (STEPS_S.find(fits) ?? 2 * 86_400) * 1000;
  context.fillStyle = colour("dim");
  for (const time of fullSteps(from, to, step)) {
    context.fillRect(x(time), 0, 1, 4);
    const label =
      time === midnight(time) ? formatDate(time) : step < 60_000 ? formatClock(time) : formatMinute(time);
    const half = context.measureText(label).width / 2;
    if (x(time) > half && x(time) < width - half) context.fillText(label, x(time), 16);
  }
}
