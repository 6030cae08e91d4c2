// Where objects went on one day, in colours on the camera's picture.
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { api, snapshotUrl } from "../api";
import { Filters, toRequest } from "./filters";
import { RuleOut } from "../operations";
import { Trouble } from "../ui/Form";
import { formatCount } from "./hours";
import { useLoad } from "../ui/useLoad";
import { t } from "../i18n";

const PICTURE_WIDTH = 1280;
const PIXELS_A_CELL = 4;
/** From few tracks to many. Each is lighter than the one before, which colour-blind people see too. */
const COLOURS = [
  [70, 30, 170],
  [200, 40, 130],
  [250, 120, 30],
  [255, 245, 110],
];
const GRADIENT = `linear-gradient(to right, ${COLOURS.map((each) => `rgb(${each})`)})`;

function colourOf(share: number): number[] {
  const place = Math.min(share, 0.999) * (COLOURS.length - 1);
  const [low, high] = COLOURS.slice(Math.floor(place));
  return [
    ...low!.map((value, at) => value + (high![at]! - value) * (place % 1)),
    200 * Math.min(1, 3 * share),
  ];
}

/** The cells around a point, weighted by their distance. Safari's canvas has no blur. */
function smoothValue(cells: number[][], x: number, y: number): number {
  let value = 0;
  for (let row = Math.max(0, Math.floor(y) - 2); row <= y + 2; row++)
    for (let column = Math.max(0, Math.floor(x) - 2); column <= x + 2; column++)
      value += (cells[row]?.[column] ?? 0) * Math.exp(-((column + 0.5 - x) ** 2 + (row + 0.5 - y) ** 2));
  return value;
}

function paint(canvas: HTMLCanvasElement, cells: number[][]): void {
  const [width, height] = [cells[0]!.length * PIXELS_A_CELL, cells.length * PIXELS_A_CELL];
  const values = Array.from({ length: width * height }, (_, at) =>
    smoothValue(cells, (at % width) / PIXELS_A_CELL, Math.floor(at / width) / PIXELS_A_CELL),
  );
  const highest = values.reduce((one, other) => Math.max(one, other), 1);
  const image = new ImageData(width, height);
  // The power keeps rare paths visible beside a busy one.
  values.forEach((value, at) => image.data.set(colourOf((value / highest) ** 0.7), 4 * at));
  Object.assign(canvas, { width, height }).getContext("2d")!.putImageData(image, 0, 0);
}

/** Give it a key for its filters. `rule` is their zone or line. */
export function HeatMap({ filters, rule }: { filters: Filters; rule?: RuleOut }) {
  const { camera: id, group: _, ...wanted } = toRequest(filters);
  const { data, trouble } = useLoad(() => api("get_heat_map", { id, ...wanted }));
  const canvas = useRef<HTMLCanvasElement>(null);
  useLayoutEffect(() => data && paint(canvas.current!, data.cells), [data]);
  // The day's footage may be deleted; then the newest picture has to do.
  const [failures, setFailures] = useState(0);
  const at = [...(data?.picture_at ? [Date.parse(data.picture_at)] : []), null][failures];
  return (
    <section class="card heat-map" data-testid="heat-map">
      <h2>{t("Heat map")}</h2>
      <Trouble text={trouble} />
      {data && (
        <>
          <div
            class="heat-picture"
            role="img"
            aria-label={t("The busiest paths, in bright colours on the camera's picture")}
          >
            {at !== undefined && (
              <img
                src={snapshotUrl(id, at, PICTURE_WIDTH)}
                alt=""
                onError={() => setFailures(failures + 1)}
              />
            )}
            <canvas ref={canvas} />
            <svg viewBox="0 0 1 1" preserveAspectRatio="none">
              <polygon points={(rule?.polygon ?? rule?.line)?.join(" ")} />
            </svg>
          </div>
          <small class="bar">
            <span class="spread">
              {data.drawn < data.tracks
                ? t("A sample of {0} of {1} tracks", formatCount(data.drawn), formatCount(data.tracks))
                : t("Tracks: {0}", formatCount(data.tracks))}
            </span>
            {t("few")} <i style={{ background: GRADIENT }} /> {t("many")}
          </small>
        </>
      )}
    </section>
  );
}
