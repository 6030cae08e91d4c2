// The counts of one day: totals, bars, and the same as a table.
import { ChartHourOut } from "../operations";
import { Charted, HourBars } from "./HourBars";
import { Filters, addressOfHour } from "./filters";
import { Trouble } from "../ui/Form";
import { describeState, formatCount, formatLeast, nameHours, seriesOf, sum, useHours } from "./hours";
import { uncountableText } from "../rules/kinds";
import { t } from "../i18n";
import "./charts.css";

export function HourChart({ filters }: { filters: Filters }) {
  const { hours, silent, hasUsual, trouble } = useHours(filters);
  const charted = hours && { hours, filters, silent, series: seriesOf(filters, hours) };
  return (
    <section class="card hour-chart" data-testid="chart" aria-busy={!hasUsual && !trouble}>
      <Trouble text={trouble} />
      {!charted && !trouble && <p class="note">{t("Loading…")}</p>}
      {charted && (
        <>
          <Totals {...charted} />
          <HourBars {...charted} />
          <Legend {...charted} />
          {hasUsual && !silent && hours.every(({ usual }) => usual === null) && (
            <small>{t("A usual day appears once three earlier days were analysed.")}</small>
          )}
          {hours.some(({ uncountable }) => uncountable) && <small data-testid="uncountable">{uncountableText()}</small>}
          <HourTable {...charted} />
        </>
      )}
    </section>
  );
}

/** Only complete hours are compared, or a camera that failed would look like a quiet day. */
function compareWithUsual(hours: ChartHourOut[]): string {
  const compared = hours.filter(({ state, usual, uncountable }) => state === "complete" && usual !== null && !uncountable);
  const usual = sum(compared.map((hour) => hour.usual));
  if (usual < 1) return "–";
  const percent = Math.round((100 * sum(compared.map(({ count }) => count))) / usual - 100);
  return `${percent < 0 ? "−" : "+"}${formatCount(Math.abs(percent))} %`;
}

function Totals({ hours, filters }: Charted) {
  const counts = hours.map(({ count }) => count);
  const highest = Math.max(...counts.map(Number));
  const totals = [
    [
      filters.line ? t("Line crossings") : t("Events"),
      formatLeast(counts.some((each) => each !== null) ? sum(counts) : null, hours),
    ],
    [t("Against a usual day"), compareWithUsual(hours)],
    [t("Busiest hour"), highest ? nameHours(hours)[counts.indexOf(highest)] : "–"],
  ];
  return (
    <dl data-testid="totals">
      {totals.map(([name, value]) => (
        <div key={name}>
          <dt>{name}</dt>
          <dd>{value}</dd>
        </div>
      ))}
    </dl>
  );
}

function Legend({ hours, series }: Charted) {
  const marks = {
    usual: hours.some(({ usual }) => usual !== null) && t("Usual day"),
    partial: hours.some(({ state }) => state === "partial" || state === "running") && t("Counted in part"),
    unknown: hours.some(({ state, count }) => count === null && state !== "future") && t("Not counted"),
  };
  return (
    <ul class="hour-legend" data-testid="legend">
      {series.map(({ name, colour, count }) => (
        <li key={name}>
          <i style={{ color: colour }} /> {name} <b>{formatCount(sum(hours.map(count)))}</b>
        </li>
      ))}
      {Object.entries(marks).map(
        ([mark, name]) =>
          name && (
            <li key={mark}>
              <i data-mark={mark} /> {name}
            </li>
          ),
      )}
    </ul>
  );
}

function HourTable({ hours, series, filters, silent }: Charted) {
  const names = nameHours(hours);
  const columns = [t("Hour"), ...series.map(({ name }) => name), t("Total"), t("Usual day"), t("Remark")];
  return (
    <details>
      <summary>{t("Show as a table")}</summary>
      <div class="hour-table">
        <table>
          <thead>
            <tr>
              {columns.map((name) => (
                <th key={name} scope="col">
                  {name}
                </th>
              ))}
            </tr>
          </thead>
          <tbody>
            {hours.map((hour, at) => (
              <tr key={hour.start}>
                <th scope="row">
                  <a href={hour.state === "future" ? undefined : addressOfHour(filters, hour)}>{names[at]}</a>
                </th>
                {series.map(({ name, count }) => (
                  <td key={name}>{formatCount(hour.count === null ? null : count(hour))}</td>
                ))}
                <td>{formatLeast(hour.count, [hour])}</td>
                <td>{formatCount(hour.usual)}</td>
                <td>{describeState(hour, silent)}</td>
              </tr>
            ))}
          </tbody>
        </table>
      </div>
    </details>
  );
}
