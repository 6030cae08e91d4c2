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
const TICK_MS = 4 * 3_600_000;
type Given = { box: StateBoxOut; day: string; hasList: boolean; pastRound?: number };

const startOf = (day: string): number => fromInput(`${day}T00:00:00`, Date.parse(day));

export function StateHistory({ box, day, hasList, pastRound }: Given) {
  const [from, to] = [startOf(day), startOf(addDays(day, 1))];
  const load = () => api("get_state_history", { ...idsOf(box), from: iso(from), to: iso(to) });
  const { data, trouble } = useLoad(load, [box.state, box.since, pastRound], RENEW_MS);
  const share = (ms: number) => `${(100 * ms) / (to - from)}%`;
  const periods = (data?.periods ?? []).map(({ state, ...each }) => {
    const [start, end] = [Date.parse(each.start), Date.parse(each.end)];
    const text = `${stateName(state)} · ${formatTimeSpan(start, end)} · ${formatDuration(end - start)}`;
    return { state, start, end, text, href: `#/camera/${box.camera}?at=${iso(start - LEAD_MS)}` };
  });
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
        {fullSteps(from, to, TICK_MS).map((time) => (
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
