// What the list cannot show: times that were not recorded or analysed, and unusually quiet ones.
import { TrendingDown, TriangleAlert } from "lucide-preact";
import { BlindTimeOut } from "../operations";
import { Listing } from "./useIncidents";
import { formatDate, formatPeriod } from "../format";
import { t } from "../i18n";
import { useCameraName } from "../session";

const CAUSES: Record<string, string> = {
  offline: t("Offline"),
  frozen: t("Frozen picture"),
  black: t("Black picture"),
  covered: t("Covered"),
  erased: t("erased"),
  no_windows: t("Not recorded or not analysed"),
};

/** Whether incidents may be missing, because footage or its analysis is. */
export const hasGaps = (notes: Listing["notes"]): boolean => typeof notes === "object" && (!notes.analysed || !!notes.missing.length);

/** The title of a list without incidents. It denies nothing of footage that was not analysed. */
export function describeEmpty(notes: Listing["notes"], withSeen: boolean): string {
  if (!hasGaps(notes)) return withSeen ? t("No incidents were found") : t("No unseen incidents");
  return withSeen ? t("No incidents were found, but not everything was analysed") : t("No unseen incidents, but not everything was analysed");
}

export function Notes({ listing: { notes, items } }: { listing: Listing }) {
  const nameOf = useCameraName();
  if (!notes) return <p class="review-note dim">{t("Looking for unusual incidents and gaps…")}</p>;
  if (notes === "failed") return <Warning text={t("Unusual incidents and gaps could not be checked.")} />;
  const describe = ({ camera, cause, share = 1, start, end }: BlindTimeOut) =>
    `${nameOf(camera)}: ` +
    `${CAUSES[cause] ?? t("{0} % of its activity not analysed", Math.round(100 * share))}, ` +
    formatPeriod(Date.parse(start), Date.parse(end));
  const { missing, missing_cameras, quieter, analysed, silent_regions } = notes;
  const isUnanalysed = !analysed && !items.length && !silent_regions?.length;
  return (
    <>
      {isUnanalysed && <Warning text={t("No footage of this time was analysed.")} />}
      {missing[0] && (
        <details class="review-note" data-testid="missing">
          <summary>
            <TriangleAlert aria-hidden="true" />{" "}
            {missing_cameras > 1
              ? t("{0} cameras have gaps in recording or analysis", missing_cameras)
              : describe(missing[0])}
            {missing_cameras === 1 && missing.length > 1 && ` · ${t("{0} more", missing.length - 1)}`}
          </summary>
          <ul>
            {missing.map((each) => (
              <li>
                <a href={`#/camera/${each.camera}?at=${each.start}`}>{describe(each)}</a>
              </li>
            ))}
          </ul>
          <a href="#/health">{t("See why")}</a>
        </details>
      )}
      {quieter.map(({ start, what }) => (
        <p class="review-note">
          <TrendingDown aria-hidden="true" /> {formatDate(Date.parse(start))}: {what}
        </p>
      ))}
    </>
  );
}

const Warning = ({ text }: { text: string }) => (
  <p class="review-note">
    <TriangleAlert aria-hidden="true" /> {text} <a href="#/health">{t("See why")}</a>
  </p>
);
