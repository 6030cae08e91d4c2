// Footage on a machine or in an object store that does not answer: it is no gap.
import { Footage } from "../api";
import { formatClock, formatDuration } from "../format";
import { t } from "../i18n";

const MAX_SHOWN = 4;

/** The newest stretches that are away, and why. */
export function AwayFootage({ found, onSeek }: { found: Footage | null; onSeek: (at: number) => void }) {
  const away = found?.away.slice(-MAX_SHOWN).reverse() ?? [];
  if (!away.length) return null;
  return (
    <div class="gaps" data-testid="away">
      {away.map(({ start, end }) => (
        <button key={start} class="away" onClick={() => onSeek(Date.parse(start) - 2000)}>
          <i /> {formatClock(Date.parse(start))} · {t("away")} ·{" "}
          {formatDuration(Date.parse(end) - Date.parse(start))}
        </button>
      ))}
      <span class="dim">
        {t("This footage cannot be played now: {0}", [...new Set(away.map((each) => each.detail))].join(". "))}
      </span>
    </div>
  );
}
