// The counts of an answer: columns over time, or a row for each camera or class.
import { formatDate, formatDay, midnight } from "../format";
import { language, t } from "../i18n";
import { CountRow } from "../operations";
import { PHONE, useMedia } from "../ui/useMedia";
import { BarPlot, gridValues } from "./HourBars";
import { formatCount } from "./hours";
import "./charts.css";

export function CountChart({ counts, grouping }: { counts: CountRow[]; grouping?: string }) {
  const isRanking = grouping === "camera" || grouping === "class";
  const highest = Math.max(1, ...counts.map(({ count }) => count ?? 0));
  return (
    <div class="count-chart" data-testid="count-chart">
      {isRanking ? <Rows {...{ counts, highest }} /> : <Columns {...{ counts, highest, grouping }} />}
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

/** `Mon 28`, or `28 Dec` in a long chart, for a label with a date or the name of a recent day. */
function shortenDay(label: string, isLong: boolean): string {
  const recent = [Date.now(), midnight(Date.now()) - 1].find((time) => formatDate(time).toLowerCase() === label.toLowerCase());
  const day = new Date(recent ? formatDay(recent) : (/\d{4}-\d\d-\d\d/.exec(label)?.[0] ?? NaN));
  if (isNaN(day.getTime())) return label;
  const name = day.toLocaleDateString(language, { [isLong ? "month" : "weekday"]: "short", timeZone: "UTC" });
  return isLong ? `${day.getUTCDate()} ${name}` : `${name} ${day.getUTCDate()}`;
}

function Columns({ counts, highest, grouping }: Given & { grouping?: string }) {
  const grid = gridValues(highest);
  const isPhone = useMedia(PHONE);
  const labelStep = Math.ceil(counts.length / (isPhone ? 8 : 16));
  const shorten = (label: string) =>
    grouping === "day" ? shortenDay(label, counts.length > 15) : grouping === "weekday" && isPhone ? label.slice(0, 3) : label;
  return (
    <BarPlot grid={grid}>
      {counts.map(({ label, count }, at) => (
        <span key={at} role="img" title={`${label}: ${nameCount(count)}`} data-state={count === null ? "no_data" : "complete"}>
          <div style={{ height: `${(100 * (count ?? 0)) / grid.at(-1)!}%` }} data-highest={count === highest}>
            {count !== null && (labelStep <= 2 || count === highest) && <b>{formatCount(count)}</b>}
          </div>
          {at % labelStep === 0 && <small style={{ width: `${100 * labelStep}%` }}>{shorten(label)}</small>}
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
