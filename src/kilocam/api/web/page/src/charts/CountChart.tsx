// The counts of an answer: columns over time, or a row for each camera or class.
import { t } from "../i18n";
import { CountRow } from "../operations";
import { PHONE, useMedia } from "../ui/useMedia";
import { BarPlot, gridValues } from "./HourBars";
import { formatCount } from "./hours";
import "./charts.css";

export function CountChart({ counts, isRanking }: { counts: CountRow[]; isRanking: boolean }) {
  const highest = Math.max(1, ...counts.map(({ count }) => count ?? 0));
  return (
    <div class="count-chart" data-testid="count-chart">
      {isRanking ? <Rows {...{ counts, highest }} /> : <Columns {...{ counts, highest }} />}
      {!isRanking && counts.some(({ count }) => count === null) && (
        <p class="hour-legend">
          <span>
            <i data-mark="unknown" /> {t("Not recorded")}
          </span>
        </p>
      )}
    </div>
  );
}

type Given = { counts: CountRow[]; highest: number };

const nameCount = (count: number | null): string => (count === null ? t("Not recorded") : formatCount(count));

function Columns({ counts, highest }: Given) {
  const grid = gridValues(highest);
  const labelStep = Math.ceil(counts.length / (useMedia(PHONE) ? 7 : 12));
  return (
    <BarPlot grid={grid}>
      {counts.map(({ label, count }, at) => (
        <span key={at} role="img" title={`${label}: ${nameCount(count)}`} data-state={count === null ? "no_data" : "complete"}>
          <div style={{ height: `${(100 * (count ?? 0)) / grid.at(-1)!}%` }} data-highest={count === highest}>
            {count !== null && (labelStep <= 2 || count === highest) && <b>{formatCount(count)}</b>}
          </div>
          {at % labelStep === 0 && <small style={{ width: `${100 * labelStep}%` }}>{label}</small>}
        </span>
      ))}
    </BarPlot>
  );
}

const Rows = ({ counts, highest }: Given) => (
  <dl>
    {counts.map(({ label, count }) => (
      <>
        <dt>{label}</dt>
        <dd>
          {!!count && <div style={{ width: `${(80 * count) / highest}%` }} data-highest={count === highest} />}
          {count === null ? <small>{nameCount(count)}</small> : <b>{nameCount(count)}</b>}
        </dd>
      </>
    ))}
  </dl>
);
