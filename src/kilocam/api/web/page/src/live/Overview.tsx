// A phone's first screen, above the cameras: Home or Away, and what happened since the last look.
import { useEffect, useState } from "preact/hooks";
import { ChevronRight } from "lucide-preact";
import { Incidents } from "../review/Incidents";
import { ModeSwitch } from "../alerts/ModeSwitch";
import { NO_FILTERS } from "../review/filters";
import { Notes, describeEmpty } from "../review/Notes";
import { SessionOut } from "../operations";
import { Trouble } from "../ui/Form";
import { api } from "../api";
import { cardsOf, useIncidents } from "../review/useIncidents";
import { formatCount } from "../review/UnseenBadge";
import { formatWhen, midnight } from "../format";
import { useShared } from "../session";
import { lastVisit } from "../ask/lastVisit";
import { t } from "../i18n";
import { useLoad } from "../ui/useLoad";
import { useMarks } from "../review/useMarks";
import "./overview.css";

const HOUR_MS = 3_600_000;
const MODE_EVERY_MS = 30_000;
const MAX_SHOWN = 8;

export function Overview() {
  const { data, reload } = useLoad(() => api("list_notification_rules", {}), [], MODE_EVERY_MS);
  return (
    <div class="overview">
      <ModeSwitch present={data?.mode} onSet={reload} />
      <SinceLastLook />
    </div>
  );
}

/** Before noon it is last evening at the latest, so a look at night hides nothing. The list begins with yesterday. */
function lastLook(session: SessionOut): number {
  const today = midnight(Date.now());
  const evening = today - 6 * HOUR_MS;
  const looked = Date.parse(lastVisit(session) ?? "") || evening;
  return Math.max(midnight(evening), Date.now() < today + 12 * HOUR_MS ? Math.min(looked, evening) : looked);
}

function SinceLastLook() {
  const { session } = useShared();
  const [since, setSince] = useState(() => lastLook(session));
  const { listing, trouble, reload } = useIncidents(NO_FILTERS);
  const { counts, mark } = useMarks(listing);
  useEffect(() => {
    // A phone keeps the page open for days.
    const resume = () => {
      if (document.hidden) return;
      setSince(lastLook(session));
      void reload();
    };
    document.addEventListener("visibilitychange", resume);
    return () => document.removeEventListener("visibilitychange", resume);
  }, []);
  // The notes have the most important ones, and no card may move under a finger.
  const cards = listing?.notes && cardsOf(listing).filter(({ end }) => Date.parse(end) >= since);
  const fresh = counts?.fresh.count ? counts.fresh : undefined;
  useEffect(() => void (fresh && cards?.length === 0 && reload()), [fresh]);
  return (
    <section aria-labelledby="since" data-testid="since-last-look">
      <header>
        <h2 id="since">{t("Since: {0}", formatWhen(since))}</h2>
        {fresh && !!cards?.length ? (
          <button class="chip new-incidents" onClick={() => reload()}>
            {t("{0} new", formatCount(fresh))}
          </button>
        ) : (
          <a href="#/review">
            {counts?.unseen.count ? t("{0} unseen", formatCount(counts.unseen)) : t("Review")}
            <ChevronRight aria-hidden="true" />
          </a>
        )}
      </header>
      <Trouble text={trouble} />
      {!cards && !trouble && <p class="card overview-loading">{t("Loading…")}</p>}
      {!!cards?.length && <Incidents key={listing!.scope.as_of} cards={cards.slice(0, MAX_SHOWN)} scope={listing!.scope} mark={mark} />}
      {cards?.length === 0 && (
        <>
          <p class="dim">{listing!.silent.length ? t("What happened in {0} is unknown", listing!.silent.join(", ")) : describeEmpty(listing!.notes, false)}</p>
          <Notes listing={listing!} />
        </>
      )}
    </section>
  );
}
