// How a search was understood, and what it can be narrowed by.
import { Cctv } from "lucide-preact";
import { Answer } from "../api";
import { classIcon, className } from "../ui/classes";
import { formatPeriod } from "../format";
import { useCameraName } from "../session";
import { language, t } from "../i18n";

const MAX_CHIPS = 8; // of each kind

type Filters = { class: string; camera: string };
type Narrowing = { answer: Answer; only: Filters; choose: (change: Partial<Filters>) => void };

export function SearchFilters(given: Narrowing) {
  const { from, to, note } = given.answer;
  return (
    <>
      {from && to && (
        <p class="unmatched">{t("Searched: {0}", formatPeriod(Date.parse(from), Date.parse(to)))}</p>
      )}
      {note && <p class="unmatched">{note}</p>}
      <Chips {...given} />
    </>
  );
}

function Chips({ answer: { facets }, only, choose }: Narrowing) {
  const nameOf = useCameraName();
  return (
    <div class="bar search-chips">
      {(["class", "camera"] as const).flatMap((kind) => {
        const [chosen, found] = [only[kind], kind === "class" ? facets.classes : facets.cameras];
        if (found.length < 2 && !chosen) return [];
        // A filter that finds nothing keeps its chip, which removes it.
        const active =
          found.find(({ value }) => value === chosen) ?? { value: chosen, events: facets.events };
        return (chosen ? [active] : found.slice(0, MAX_CHIPS)).map(({ value, events }) => {
          const Icon = kind === "class" ? classIcon(value) : Cctv;
          return (
            <button
              key={`${kind} ${value}`}
              class="chip"
              aria-pressed={!!chosen}
              onClick={() => choose({ [kind]: chosen ? "" : value })}
            >
              <Icon aria-hidden="true" />
              {kind === "class" ? className(value, 2) : nameOf(value)}{" "}
              <small>({events.toLocaleString(language) + (facets.whole ? "" : "+")})</small>
            </button>
          );
        });
      })}
    </div>
  );
}
