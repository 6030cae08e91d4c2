// How a search was understood, and what it can be narrowed by.
import { Answer, FilterChoice } from "../api";
import { formatTimeSpan } from "../format";
import { useCameraName } from "../session";
import { t } from "../i18n";

export const NO_FILTER: FilterChoice = { classes: [], cameras: [] };
const MOST = 8;

type Narrowing = { answer: Answer; only: FilterChoice; choose: (only: FilterChoice) => void };

export function SearchFilters({ answer, only, choose }: Narrowing) {
  const { from, to, note, facets } = answer;
  const nameOf = useCameraName();
  return (
    <>
      {from && to && (
        <p class="unmatched">{t("From {0}", formatTimeSpan(Date.parse(from), Date.parse(to)))}</p>
      )}
      {note && <p class="unmatched">{note}</p>}
      {(["classes", "cameras"] as const).flatMap((kind) => {
        const chosen = only[kind];
        if (facets[kind].length < 2 && !chosen.length) return [];
        return facets[kind].slice(0, MOST).map(({ value, events }) => (
          <button
            key={`${kind} ${value}`}
            class="similar"
            aria-pressed={chosen.includes(value)}
            onClick={() => choose({ ...only, [kind]: chosen.includes(value) ? [] : [value] })}
          >
            {kind === "cameras" ? nameOf(value) : value} {events}
            {!facets.whole && "+"}
          </button>
        ));
      })}
    </>
  );
}
