// A week with its ranges of hours. Dragging along a day adds one; the fields below do all without a pointer.
import { useState } from "preact/hooks";
import { Plus, Trash2 } from "lucide-preact";
import { ApiError } from "../api";
import { ALWAYS, DAY_MINUTES, DAY_NAMES, Range, SUN, clockAt, describeTimes, followsSun, partsOn } from "./week";
import { Choices, Field, Option, Values, newId } from "./Form";
import { IconButton } from "./IconButton";
import { describeClock } from "../format";
import { t } from "../i18n";
import "./week.css";

const DAYS = DAY_NAMES.map((name, day): Option => [String(day), name]);
const STEP_MINUTES = 30;
const MAX_RANGES = 32; // of a drawn rule

export function readRanges({ text }: Values): Range[] {
  const ranges: Range[] = JSON.parse(text("ranges"));
  const empty = ranges.findIndex(({ days }) => !days.length);
  if (empty >= 0) throw ApiError.at(`days-${empty}`, t("Choose at least one day."));
  return ranges;
}

type Given = { initial: Range[]; zone: string; hasSun?: boolean; onValue?: (ranges: Range[]) => void };

export function WeekFields({ initial, zone, hasSun, onValue }: Given) {
  const [rows, setRows] = useState(() => initial.map((range) => ({ key: newId(), range })));
  const ranges = rows.map(({ range }) => range);
  const change = (next: typeof rows) => {
    setRows(next);
    onValue?.(next.map(({ range }) => range));
  };
  // Beside "always", a further range would change nothing.
  const limited = rows.filter(({ range }) => describeTimes({ hours: range }));
  const add = (range: Range) => rows.length < MAX_RANGES && change([...limited, { key: newId(), range }]);
  return (
    <div class="week-fields">
      <Week ranges={ranges} onDraw={add} />
      <small>{describeClock(zone)}</small>
      {rows.map(({ key, range }, n) => {
        const set = (part: Partial<Range>) => change(rows.map((row) => (row.key === key ? { key, range: { ...range, ...part } } : row)));
        return (
          <div key={key} class="week-range" role="group" aria-label={t("Range {0}", n + 1)}>
            <End label={t("From")} time={range.start} hasSun={hasSun} onValue={(start) => set({ start })} />
            <End label={t("Until")} time={range.end} hasSun={hasSun} onValue={(end) => set({ end })} />
            <Choices
              name={`days-${n}`}
              label={t("Days")}
              options={DAYS}
              initial={range.days.map(String)}
              onValue={(days) => set({ days: days.map(Number) })}
            />
            {rows[1] && <IconButton icon={Trash2} label={t("Remove range {0}", n + 1)} onClick={() => change(rows.filter((row) => row.key !== key))} />}
          </div>
        );
      })}
      <IconButton icon={Plus} label={t("Add a range")} onClick={() => add({ ...ALWAYS, days: [5, 6] })} showLabel />
      <input type="hidden" name="ranges" value={JSON.stringify(ranges)} />
    </div>
  );
}

function End({ label, time, hasSun, onValue }: { label: string; time: string; hasSun?: boolean; onValue: (time: string) => void }) {
  const kinds: Option[] = [["", t("time")], ...Object.entries(SUN)];
  const kind = time in SUN ? time : "";
  const set = (value: string) => onValue(value || "00:00");
  return (
    <div class="week-end">
      {hasSun && <Field name="kind-of-time" label={label} options={kinds} initial={kind} onValue={set} />}
      {!kind && <Field name="time" label={hasSun ? t("{0}: time of day", label) : label} type="time" initial={time} onValue={set} />}
    </div>
  );
}

function Week({ ranges, onDraw }: { ranges: Range[]; onDraw: (range: Range) => void }) {
  const [drag, setDrag] = useState<{ day: number; from: number; to: number }>();
  const minuteAt = ({ clientX, currentTarget }: PointerEvent) => {
    const { left, width } = (currentTarget as HTMLElement).getBoundingClientRect();
    const share = Math.min(1, Math.max(0, (clientX - left) / width));
    return Math.round((share * DAY_MINUTES) / STEP_MINUTES) * STEP_MINUTES;
  };
  const drawn: Range[] =
    drag && drag.from !== drag.to
      ? [{ start: clockAt(Math.min(drag.from, drag.to)), end: clockAt(Math.max(drag.from, drag.to)), days: [drag.day] }]
      : [];
  const percent = (minutes: number) => `${(100 * minutes) / DAY_MINUTES}%`;
  const shown = drawn[0] ? [...ranges.filter((hours) => describeTimes({ hours })), ...drawn] : ranges;
  return (
    <div class="week" role="img" aria-label={describeTimes({ schedule: { ranges } }) || t("Always")}>
      <div class="week-hours">{[0, 6, 12, 18, 24].map((hour) => <span key={hour}>{hour}</span>)}</div>
      {DAY_NAMES.flatMap((name, day) => [
        <span key={name}>{name}</span>,
        <div
          key={day}
          class="week-day"
          onPointerDown={(event) => {
            event.currentTarget.setPointerCapture(event.pointerId);
            setDrag({ day, from: minuteAt(event), to: minuteAt(event) });
          }}
          onPointerMove={(event) => drag && setDrag({ ...drag, to: minuteAt(event) })}
          onPointerUp={() => drawn.forEach(onDraw)}
          onLostPointerCapture={() => setDrag(undefined)}
        >
          {shown.flatMap((range) =>
            partsOn(day, range).map(([from, to]) => (
              <span data-sun={followsSun(range)} style={{ left: percent(from), width: percent(to - from) }} />
            )),
          )}
        </div>,
      ])}
    </div>
  );
}
