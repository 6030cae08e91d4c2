// A mask counts for the view that the camera has when it is saved, so it must be drawn on that view.

/** Whether the picture of a moment may show another view than the present one, by `list_turned_away`. */
export const isTurnedSince = (times: { end?: string | null }[], at: number): boolean =>
  times.some(({ end }) => !end || Date.parse(end) > at);
