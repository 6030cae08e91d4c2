// The site or region to which Live, Review, Charts and Search are narrowed; empty: all.
import { REGION_PATHS, ROUTES, SiteOut } from "../operations";

export const CENTRAL = "_central";
const KEY = "region";

export const isRegional = (place: string): boolean => ["", "review", "charts", "search"].includes(place);
export const chosenRegion = (): string => sessionStorage.getItem(KEY) ?? "";
export const chooseRegion = (name: string): void => sessionStorage.setItem(KEY, name);

/** The URL of a request, narrowed if the present view is. */
export function inRegion(url: string): string {
  const [path = "", query] = url.split("?");
  const place = location.hash.split("?")[0]!.split("/")[1] ?? "";
  const isShown = isRegional(place) || path === ROUTES.count_incidents[1]; // the badge of Review
  if (!chosenRegion() || !isShown || !REGION_PATHS.includes(path)) return url;
  return `${url}${query ? "&" : "?"}region=${encodeURIComponent(chosenRegion())}`;
}

export function camerasOfRegion<T extends { id: string }>(cameras: T[], sites: SiteOut[], region = chosenRegion()): T[] {
  if (!region) return cameras;
  const siteOf = new Map(sites.flatMap(({ name, cameras }) => cameras.map((id) => [id, name] as const)));
  return cameras.filter(({ id }) => (siteOf.get(id) ?? CENTRAL) === region);
}
