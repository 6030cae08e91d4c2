// Where an object is between the pictures in which analysis found it.
const HOLD_MS = 400; // a box stays so long beyond a picture that has no neighbour
const JOIN_MS = 4500; // pictures further apart are joined only if the object has not moved
const LEFT_MS = 2000; // others were found so much later
export const STALE_MS = 8000; // live video has no box for an older position

export type Sight = { at: number; score: number; box: number[] };
export type Track = { id: string; label: string; sights: Sight[] };

const isSamePlace = (a: number[], b: number[]): boolean =>
  [0, 1].every((axis) => Math.abs(a[axis]! - b[axis]!) < a[axis + 2]! / 3);

/** For live video: the newest positions, without those of objects that have left or are parked. */
export function liveSights(tracks: Track[], now: number): (Sight & Omit<Track, "sights">)[] {
  const newest = tracks.flatMap(({ sights, ...track }) => {
    const [before, last] = [sights.at(-2), sights.at(-1)];
    // A parked object gets a position only now and then, so its box would blink.
    const isParked = before && last && last.at - before.at > JOIN_MS && isSamePlace(before.box, last.box);
    return last && !isParked ? [{ ...track, ...last }] : [];
  });
  const oldest = Math.max(now - STALE_MS, ...newest.map(({ at }) => at - LEFT_MS));
  return newest.filter(({ at }) => at >= oldest);
}

/** Undefined where the place is not known. The score is that of the nearer picture. */
export function sightAt({ sights }: Track, at: number): Sight | undefined {
  const index = sights.findIndex((each) => each.at > at);
  const [before, after] = index < 0 ? [sights.at(-1), undefined] : [sights[index - 1], sights[index]];
  if (!before || !after || (after.at - before.at > JOIN_MS && !isSamePlace(before.box, after.box)))
    return [before, after].find((each) => each && Math.abs(each.at - at) <= HOLD_MS);
  const share = (at - before.at) / (after.at - before.at);
  const box = before.box.map((value, n) => value + share * (after.box[n]! - value));
  return { at, box, score: (share < 0.5 ? before : after).score };
}
