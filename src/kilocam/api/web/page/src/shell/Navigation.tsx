// The five places, and the tabs of Review.
import { Bookmark, Cctv, GalleryVerticalEnd, Search, Settings } from "lucide-preact";
import { Logo } from "../ui/Logo";
import { UnseenBadge } from "../review/UnseenBadge";
import { isOperator, useShared } from "../session";
import { playerOrigin } from "../route";
import { t } from "../i18n";

/** Views that belong to another place than their address names. */
const PLACE_OF: Record<string, string> = {
  charts: "review",
  day: "review",
  states: "",
  follow: "search",
  health: "settings",
  system: "settings",
};

export function Navigation({ place }: { place: string }) {
  const { session } = useShared();
  // The player belongs to the view from which it was opened.
  const view = place === "camera" ? (/^#\/(\w+)/.exec(playerOrigin())?.[1] ?? "") : place;
  const here = PLACE_OF[view] ?? view;
  const maySave = isOperator(session) || !!session.operated.length;
  const places = [
    { id: "", title: t("Live"), Icon: Cctv },
    { id: "review", title: t("Review"), Icon: GalleryVerticalEnd },
    { id: "search", title: t("Search"), Icon: Search },
    { id: "saved", title: t("Saved"), Icon: Bookmark },
    { id: "settings", title: t("Settings"), Icon: Settings },
  ].filter(({ id }) => id !== "saved" || maySave);
  return (
    <nav class="rail" aria-label="Kilocam">
      <Logo />
      {places.map(({ id, title, Icon }) => (
        <a key={id} href={`#/${id}`} aria-current={id === here && "page"} data-testid={id}>
          <Icon aria-hidden="true" />
          {title}
          {id === "review" && <UnseenBadge />}
        </a>
      ))}
    </nav>
  );
}

export function ReviewTabs({ place }: { place: string }) {
  const { session } = useShared();
  const tabs = { review: t("Incidents"), charts: t("Charts"), ...(session.all_cameras && { day: t("Day") }) };
  if (!Object.hasOwn(tabs, place)) return null;
  return (
    <nav class="place-tabs" aria-label={t("Review")}>
      {Object.entries(tabs).map(([id, title]) => (
        <a key={id} href={`#/${id}`} aria-current={id === place && "page"}>
          {title}
        </a>
      ))}
    </nav>
  );
}
