// The faults of a camera that last, each with a way to its start.
import { Camera } from "../api";
import { formatMoment } from "../format";
import { t } from "../i18n";
import { adviceOf, titleOf } from "../health/problemText";

const MEASURED = ["wrong_clock", "low_frame_rate", "low_bit_rate"];
/** The faults that are events. */
export const FAULT_NAMES: Record<string, string> = Object.fromEntries(
  ["offline", "frozen", "black", "covered", "moved", "out_of_focus", ...MEASURED].map((kind) => [kind, titleOf(kind)]),
);
const LEAD_MS = 5000;

export function CameraFaults({ camera, onSeek }: { camera?: Camera; onSeek: (at: number) => void }) {
  const isBack = camera?.status.state === "recording";
  const faults = camera?.status.faults?.filter((fault) => !(isBack && fault.class === "offline")) ?? [];
  return (
    <>
      {faults.map(({ class: label, text, start, event_id }) => (
        <p key={event_id} class="bar" data-testid="fault">
          <span class="trouble">
            <b>{titleOf(label)}</b> {MEASURED.includes(label) && `(${text}) `}
            {t("since {0}", formatMoment(Date.parse(start)))}. {adviceOf({ kind: label, detail: "", since: start })}
          </span>
          <button onClick={() => onSeek(Date.parse(start) - LEAD_MS)}>{t("Show it")}</button>
        </p>
      ))}
    </>
  );
}
