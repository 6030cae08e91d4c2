// What is missing, in words; a click shows the last picture before a gap.
import { ComponentChildren } from "preact";
import { Footage, Span } from "../../api";
import { formatClock, formatDuration } from "../../format";
import { t } from "../../i18n";
import { causeOf, isErased, isExpired, isFault } from "./footage";

const MAX_SHOWN = 4;

const length = (span: Span): number => Date.parse(span.end) - Date.parse(span.start);
const total = (spans: Span[]): number => spans.reduce((sum, span) => sum + length(span), 0);

type Props = { found: Footage | null; onSeek: (at: number) => void; children: ComponentChildren };

export function GapList({ found, onSeek, children }: Props) {
  if (!found) return null;
  const missing = found.gaps.filter((gap) => isFault(gap) || isErased(gap));
  const expired = found.gaps.filter(isExpired);
  const gaps = missing.filter((gap) => isErased(gap) || length(gap) >= 1000).reverse();
  const recorded = total(found.ranges) + total(found.at_site) + total(found.away) + total(expired);
  const share = recorded / (recorded + total(missing) || 1);
  return (
    <div class="gaps" data-testid="gaps">
      <span class="dim">
        {recorded
          ? t("{0} % recorded", (share * 100).toFixed(share < 0.9995 ? 1 : 0))
          : t("nothing recorded in this stretch")}
      </span>
      {children}
      {!!found.key_frames_only.length && <span class="dim">· {t("dashed: only key frames are kept")}</span>}
      {!!expired.length && <span class="dim">· {t("pale: only events are kept")}</span>}
      {gaps.slice(0, MAX_SHOWN).map((gap) => (
        <button key={gap.start} data-cause={gap.cause} onClick={() => onSeek(Date.parse(gap.start) - 2000)}>
          <i /> {formatClock(Date.parse(gap.start))} · {causeOf(gap)} · {formatDuration(length(gap))}
        </button>
      ))}
      {gaps.length > MAX_SHOWN && <span class="dim">{t("and {0} more", gaps.length - MAX_SHOWN)}</span>}
    </div>
  );
}
