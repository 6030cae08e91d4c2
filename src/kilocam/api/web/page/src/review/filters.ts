// The filters of Review, as the address and as the server have them.
import { formatDay, fromInput, shownZone } from "../format";

export const NO_FILTERS = { camera: "", group: "", class: "", zone: "", day: "", show: "" };
/** Without `day`: today and yesterday. `show` is "all" if seen incidents are listed too. */
export type Filters = typeof NO_FILTERS;

export function readFilters(query: URLSearchParams): Filters {
  const given = Object.fromEntries(Object.keys(NO_FILTERS).map((name) => [name, query.get(name) ?? ""]));
  const isDay = /^2\d{3}-\d\d-\d\d$/.test(given.day!) && !isNaN(Date.parse(given.day!));
  return { ...NO_FILTERS, ...given, day: isDay ? given.day! : "" };
}

export const isNarrowed = (filters: Filters): boolean =>
  !!(filters.camera || filters.group || filters.class || filters.zone);

export const scopeOf = ({ day, show: _, ...narrowed }: Filters) => ({
  ...narrowed,
  day: day || undefined,
  days: day ? 1 : 2,
  timezone: shownZone(),
});
/** With `as_of`, it means the events of one list, whatever has arrived since. */
export type Scope = ReturnType<typeof scopeOf> & { as_of?: string };

export const noonOf = (day: string): number => fromInput(`${day}T12:00:00`, Date.parse(day));

/** All incidents of a camera on the last day of some footage. */
export const linkToReview = (camera: string, end: number): string =>
  `#/review?camera=${camera}&day=${formatDay(end - 1)}&show=all`;
