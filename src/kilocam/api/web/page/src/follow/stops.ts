// The stops of a route: sightings that follow each other on one camera.
import { SightingOut } from "../operations";

const MAX_PAUSE_MS = 60_000; // after a longer one, the object has come back
const CLIP_MARGIN_MS = 5000;
const MAX_STOP_MS = 3_600_000 - 2 * CLIP_MARGIN_MS; // the clip of a case lasts up to an hour

export type Stop = {
  id: string;
  number: number;
  camera: string;
  from: number;
  to: number;
  sightings: SightingOut[];
};

/** The sightings are in order of time. */
export function groupStops(sightings: SightingOut[]): Stop[] {
  const stops: Stop[] = [];
  for (const sighting of sightings) {
    const { id, camera } = sighting;
    const [from, to] = [Date.parse(sighting.start), Date.parse(sighting.end)];
    const last = stops.at(-1);
    if (last?.camera === camera && from - last.to <= MAX_PAUSE_MS && to - last.from <= MAX_STOP_MS) {
      last.to = Math.max(last.to, to);
      last.sightings.push(sighting);
    } else stops.push({ id, number: stops.length + 1, camera, from, to, sightings: [sighting] });
  }
  return stops;
}

/** Of a longer stay, such as that of a parked car, the clip has the first hour. */
export const clipSpan = ({ from, to }: Stop): [number, number] => [
  from - CLIP_MARGIN_MS,
  Math.min(to, from + MAX_STOP_MS) + CLIP_MARGIN_MS,
];
