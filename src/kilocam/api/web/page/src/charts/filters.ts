// What a chart shows. The address and the API have the same names for it.
import { ChartHourOut } from "../operations";
import { shownZone } from "../format";

export const NO_FILTERS = { camera: "", group: "", zone: "", line: "", class: "", day: "" };
export type Filters = typeof NO_FILTERS;

export const readFilters = (query: URLSearchParams): Filters =>
  Object.fromEntries(Object.keys(NO_FILTERS).map((name) => [name, query.get(name) ?? ""])) as Filters;

export const toRequest = ({ day, ...filters }: Filters) => ({
  ...filters,
  day: day || null,
  timezone: shownZone(),
});

export function addressOf(place: string, values: Record<string, string>): string {
  const given = Object.entries(values).filter(([, value]) => value);
  return `#/${place}?${given.map(([name, value]) => `${name}=${encodeURIComponent(value)}`).join("&")}`;
}

/** For one camera its hour in the player, for several their day in Review. */
export const addressOfHour = (filters: Filters, { start }: ChartHourOut): string =>
  filters.camera
    ? addressOf(`camera/${filters.camera}`, { at: start })
    : addressOf("review", { ...filters, show: "all" });
