// A day of a state box as a bar, and as a list. Each period opens its footage.
import { api, iso } from "../api";
import { addDays } from "../charts/DayChoice";
import { formatDuration, formatMinute, formatTimeSpan, fromInput, fullSteps } from "../format";
import { t } from "../i18n";
import { StateBoxOut } from "../operations";
import { Trouble } from "../ui/Form";
import { useLoad } from "../ui/useLoad";
import { UNKNOWN, colourOf, idsOf, stateName } from "./stateText";

const RENEW_MS = 30_000;
const LEAD_MS = 5000; // shows the change itself
const HOUR_MS = 3_600_000;
const TICKS = 6;
type Given = { box: StateBoxOut; day: string; hasList: boolean; pastRound?: number };

const startOf = (day: string): number => fromInput(`${day}T00:00:00`, Date.parse(day));

/** The hours that hold all known periods. Those of a new camera would be a sliver of the day. */
function closeUp(known: { start: number; end: number }[], dayStart: number, dayEnd: number) {
  const first = known[0]?.start ?? dayStart;
  const from = first - ((first - dayStart) % HOUR_MS);
  const span = [1, 3, 6].map((hours) => hours * HOUR_MS).find((ms) => from + ms >= Math.min(Date.now(), dayEnd));
  return known.length && span ? { from, to: from + span, tick: span / TICKS } : { from: dayStart, to: dayEnd, tick: (24 * HOUR_MS) / TICKS };
}

export function StateHistory({ box, day, hasList, pastRound }: Given) {
  const [dayStart, dayEnd] = [startOf(day), startOf(addDays(day, 1))];
  const load = () => api("get_state_history", { ...idsOf(box), from: iso(dayStart), to: iso(dayEnd) });
  const { data, trouble } = useLoad(load, [box.state, box.since, pastRound], RENEW_MS);
  const periods = (data?.periods ?? []).map(({ state, ...each }) => {
    const [start, end] = [Date.parse(each.start), Date.parse(each.end)];
    const text = `${stateName(state)} · ${formatTimeSpan(start, end)} · ${formatDuration(end - start)}`;
    return { state, start, end, text, href: `#/camera/${box.camera}?at=${iso(start - LEAD_MS)}` };
  });
  const { from, to, tick } = closeUp(hasList ? periods.filter(({ state }) => state !== UNKNOWN) : [], dayStart, dayEnd);
  const share = (ms: number) => `${(100 * ms) / (to - from)}%`;
  return (
    <div class="state-history" data-testid="state-history">
      <Trouble text={trouble} />
      <div class="state-bar" aria-hidden="true">
        {/* Short periods lie on top, where their least width shows. */}
        {[...periods]
          .sort((a, b) => +(b.state === UNKNOWN) - +(a.state === UNKNOWN) || b.end - b.start - (a.end - a.start))
          .map(({ state, start, end, text, href }) => (
            <a
              key={start}
              href={href}
              title={text}
              tabIndex={-1}
              class={state === UNKNOWN ? "unknown-period" : ""}
              style={{ ...colourOf(box, state), left: share(start - from), width: share(end - start) }}
            />
          ))}
      </div>
      <div class="state-hours" aria-hidden="true">
        {fullSteps(from, to, tick).map((time) => (
          <small key={time} style={{ left: share(time - from) }}>
            {formatMinute(time)}
          </small>
        ))}
      </div>
      <div class="state-totals">
        {data?.totals.map(({ state, seconds }) => (
          <span key={state} class="state-label" style={colourOf(box, state)}>
            <i />
            {stateName(state)} <b>{seconds ? formatDuration(1000 * seconds) : "–"}</b>
          </span>
        ))}
      </div>
      {hasList && (
        <details>
          <summary>{t("Periods of this day")}</summary>
          <div class="state-periods">
            {periods.map(({ state, start, text, href }) => (
              <a key={start} href={href} class="state-label" style={colourOf(box, state)}>
                <i />
                {text}
              </a>
            ))}
          </div>
        </details>
      )}
    </div>
  );
}
