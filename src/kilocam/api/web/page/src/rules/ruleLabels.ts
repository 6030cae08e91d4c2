// Where the names of rules stand in the picture. Their sizes are measured, because fonts differ.
import { Rule, pointsOf } from "./kinds";

const NAME_PX = 13; // on the screen, however large the picture is
const MARGIN_PX = 4; // also holds the outline of the letters

type Label = { name: string; text: string; x: number; y: number; long: number };

export const labelFont = (): string => `600 ${NAME_PX}px ${getComputedStyle(document.body).fontFamily}`;

let ruler: CanvasRenderingContext2D | undefined;

/** The text, shortened if it is wider than `room`, and its measures. */
function fit(name: string, room: number) {
  const letters = [...name];
  let text = name;
  while (letters.length > 1 && ruler!.measureText(text).width > room) {
    letters.pop();
    text = `${letters.join("")}…`;
  }
  const size = ruler!.measureText(text);
  return {
    text,
    long: size.width,
    // Letters of another script come from another font, which may be higher.
    above: Math.max(size.fontBoundingBoxAscent || NAME_PX, size.actualBoundingBoxAscent),
    below: Math.max(size.fontBoundingBoxDescent || 0, size.actualBoundingBoxDescent),
  };
}

const within = (value: number, low: number, high: number) => Math.max(low, Math.min(high, value));

/** Names at their rules' first points, inside the picture, none upon another; in screen pixels. */
export function placeLabels(rules: Rule[], width: number, height: number): Label[] {
  ruler ??= document.createElement("canvas").getContext("2d")!;
  ruler.font = labelFont();
  const named = rules.flatMap((rule) => {
    const corner = pointsOf(rule)[0];
    return corner ? [{ name: rule.name, corner, ...fit(rule.title, width - 2 * MARGIN_PX) }] : [];
  });
  const above = Math.max(...named.map((each) => each.above));
  const below = Math.max(...named.map((each) => each.below));
  const [first, last, line] = [above + MARGIN_PX, height - below - MARGIN_PX, above + below + 1.5 * MARGIN_PX];
  const placed: Label[] = [];
  for (const { name, text, corner, long } of named) {
    const x = within(corner[0] * width, MARGIN_PX, width - long - MARGIN_PX);
    const wanted = within(corner[1] * height, first, last);
    const taken = (y: number): boolean =>
      placed.some(
        (other) =>
          Math.abs(other.y - y) < 0.99 * line &&
          x < other.x + other.long + 2 * MARGIN_PX &&
          other.x < x + long + 2 * MARGIN_PX,
      );
    // The nearest free place below or above; each name takes two of them at most.
    const steps = Array.from({ length: 2 * placed.length + 1 }, (_, n) => n * line);
    const places = steps.flatMap((step) => [wanted + step, wanted - step]);
    const y = places.find((place) => first <= place && place <= last && !taken(place)) ?? wanted;
    placed.push({ name, text, x, y, long });
  }
  return placed;
}
