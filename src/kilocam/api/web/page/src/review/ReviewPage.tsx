// Review: the incidents of today and yesterday, or of one day, to work through until none is unseen.
// It opens on those that stand out.
import { ArrowUp, CheckCheck, Film, GalleryVerticalEnd, Keyboard, Unplug } from "lucide-preact";
import { useState } from "preact/hooks";
import { EmptyState } from "../ui/EmptyState";
import { FilterBar } from "./FilterBar";
import { Filters, NO_FILTERS, isNarrowed, linkToReview, readFilters } from "./filters";
import { IconButton } from "../ui/IconButton";
import { IncidentCardOut, IncidentCount } from "../operations";
import { Incidents } from "./Incidents";
import { Listing, cardsOf, isImportant, useIncidents } from "./useIncidents";
import { Notes, describeEmpty, hasGaps } from "./Notes";
import { announce, attempt } from "../ui/Dialog";
import { api } from "../api";
import { formatCount } from "./UnseenBadge";
import { formatDate } from "../format";
import { setQuery } from "../route";
import { showKeys, useReviewKeys } from "./keys";
import { t } from "../i18n";
import { markOf, useMarks } from "./useMarks";
import { useShared } from "../session";
import "./review.css";

const MAX_IMPORTED = 4;
const DAY_MS = 86_400_000;

const standsOut = (card: IncidentCardOut): boolean => isImportant(card) || !!card.unusual;

/** Only the server's count has the later pages. */
function countRest(listing: Listing, unseen?: IncidentCount): string {
  const cards = cardsOf(listing);
  const loaded = cards.filter((card) => !standsOut(card)).length;
  if (!listing.cursor || !unseen) return formatCount({ count: loaded, more: !!listing.cursor });
  const shown = cards.filter((card) => standsOut(card) && !markOf(card).seen).length;
  return formatCount({ ...unseen, count: Math.max(loaded, unseen.count - shown) });
}

function bySection(cards: IncidentCardOut[]): [string, IncidentCardOut[]][] {
  const sections = new Map<string, IncidentCardOut[]>();
  for (const card of cards) {
    const title = isImportant(card) ? t("Important") : card.unusual ? t("Unusual") : formatDate(Date.parse(card.start));
    sections.set(title, [...(sections.get(title) ?? []), card]);
  }
  return [...sections];
}

export function ReviewPage({ query }: { query: URLSearchParams }) {
  const [filters, setFilters] = useState(() => readFilters(query));
  const { listing, trouble, reload, showMore } = useIncidents(filters);
  const { counts, mark, trouble: countTrouble } = useMarks(listing);
  const [showsRest, setShowsRest] = useState(query.has("rest"));
  useReviewKeys();
  const change = (changed: Partial<Filters>) => {
    setQuery(changed);
    setFilters({ ...filters, ...changed });
  };
  const cards = listing ? cardsOf(listing) : [];
  const isCurrent = listing?.filters === filters;
  // Until the notes have come, nobody knows what is important. Then the list only grows.
  const first = cards.filter(standsOut);
  const mayFold = !!listing && !showsRest && !listing.filters.show && !isNarrowed(listing.filters);
  const isFolded = mayFold && (!listing.notes || !!first.length) && (first.length < cards.length || !!listing.cursor);
  const showRest = () => {
    setQuery({ rest: "1" });
    setShowsRest(true);
  };
  return (
    <div class="review" aria-busy={!isCurrent && !trouble}>
      <FilterBar
        {...{ filters, change }}
        classes={cards.flatMap((card) => card.classes.map((each) => each.class))}
      />
      <Head
        listing={isCurrent ? listing : undefined}
        unseen={counts?.unseen}
        fresh={counts?.fresh}
        reload={reload}
      />
      {(trouble || countTrouble) && (
        <p class="trouble" role="alert">
          {trouble || countTrouble}
        </p>
      )}
      {listing ? <Notes listing={listing} /> : !trouble && <p class="note">{t("Loading…")}</p>}
      {!filters.day && <ImportedDays camera={filters.camera} />}
      {bySection(isFolded ? first : cards).map(([title, shown]) => (
        <section key={title}>
          <h2>{title}</h2>
          <Incidents cards={shown} scope={listing!.scope} mark={mark} />
        </section>
      ))}
      {isFolded && (
        <button class="older-incidents" data-testid="rest" onClick={showRest}>
          {t("Show the rest ({0})", countRest(listing, counts?.unseen))}
        </button>
      )}
      {isCurrent && !isFolded && listing.cursor && (
        <button class="older-incidents" onClick={attempt(showMore)}>
          {t("Show more")}
        </button>
      )}
      {isCurrent && !cards.length && !counts?.fresh.count && (
        <Empty {...{ filters, change, reload }} silent={listing.silent} notes={listing.notes} />
      )}
    </div>
  );
}

/** Imported footage may be years old, too far to page through the calendar. */
function ImportedDays({ camera }: { camera: string }) {
  const found = useShared()
    .cameras.map(({ id, name, imported }) => ({ id, name, end: Date.parse(imported?.end ?? "") }))
    .filter(({ id, end }) => end < Date.now() - DAY_MS && (!camera || camera === id))
    .sort((a, b) => b.end - a.end);
  if (!found.length) return null;
  return (
    <p class="bar" data-testid="imported-days">
      <span class="dim">{t("Imported footage")}</span>
      {found.slice(0, MAX_IMPORTED).map(({ id, name, end }) => (
        <a key={id} class="button chip" href={linkToReview(id, end)}>
          <Film aria-hidden="true" /> {name} · {formatDate(end - 1)}
        </a>
      ))}
      {found.length > MAX_IMPORTED && <small>{t("Choose a camera for more.")}</small>}
    </p>
  );
}

type Counted = {
  listing?: Listing;
  unseen?: IncidentCount;
  fresh?: IncidentCount;
  reload: (same?: Listing) => Promise<void>;
};

function Head({ listing, unseen, fresh, reload }: Counted) {
  const [isMarking, setMarking] = useState(false); // undo would take back only the second of two marks
  const markAll = async () => {
    setMarking(true);
    const { id, silent_regions: silent } = await api("mark_seen", listing!.scope);
    await reload(listing);
    const done = silent?.length ? t("Marked as seen, except in {0}", silent.join(", ")) : t("Marked as seen");
    announce(done, () => api("undo_mark", { id }).finally(() => reload(listing)));
  };
  const hasUnseen = listing && (unseen ? unseen.count : listing.items.some(({ seen }) => !seen));
  const isCounted = unseen && (unseen.count || !unseen.silent_regions?.length);
  return (
    <div class="review-head">
      <h1>{isCounted ? t("{0} unseen", formatCount(unseen)) : t("Review")}</h1>
      <span class="arrivals" aria-live="polite">
        {!!fresh?.count && (
          <button class="chip new-incidents" onClick={() => reload().then(() => scrollTo(0, 0))}>
            <ArrowUp aria-hidden="true" />
            {t("{0} new", formatCount(fresh))}
          </button>
        )}
      </span>
      <IconButton class="show-keys" icon={Keyboard} label={t("Keyboard shortcuts")} onClick={showKeys} />
      <IconButton
        class="main"
        icon={CheckCheck}
        label={t("Mark all as seen")}
        showLabel
        disabled={!hasUnseen || isMarking}
        onClick={attempt(() => markAll().finally(() => setMarking(false)))}
      />
    </div>
  );
}

type Emptied = {
  filters: Filters;
  silent: string[];
  change: (changed: Partial<Filters>) => void;
  reload: () => Promise<void>;
};

function Empty({ filters, silent, notes, change, reload }: Emptied & Pick<Listing, "notes">) {
  const { show, day } = filters;
  if (silent.length)
    return (
      <EmptyState icon={Unplug} title={t("What happened in {0} is unknown", silent.join(", "))}>
        <button onClick={() => reload()}>{t("Try again")}</button>
      </EmptyState>
    );
  return (
    <EmptyState
      icon={show || hasGaps(notes) ? GalleryVerticalEnd : CheckCheck}
      title={describeEmpty(notes, !!show)}
    >
      {!show && <button onClick={() => change({ show: "all" })}>{t("Show seen incidents")}</button>}
      {(isNarrowed(filters) || day) && (
        <button onClick={() => change({ ...NO_FILTERS, show })}>{t("Remove the filters")}</button>
      )}
      {show && <p>{t("The calendar shows which days have incidents.")}</p>}
    </EmptyState>
  );
}
