// The faults of a camera that last, each with a way to its start.
import { Camera } from "../api";
import { formatMoment } from "../format";
import { t } from "../i18n";

export const FAULT_NAMES: Record<string, string> = {
  offline: t("Offline"),
  frozen: t("Frozen picture"),
  black: t("Black picture"),
  covered: t("Covered"),
  moved: t("Camera moved"),
  out_of_focus: t("Out of focus"),
  wrong_clock: t("Wrong clock"),
  low_frame_rate: t("Low frame rate"),
  low_bit_rate: t("Low bit rate"),
};
const REMEDIES: Record<string, string> = {
  offline: t("Check its power and its network."),
  frozen: t("Restart the camera."),
  black: t("Check its lens and its night light, or restart it."),
  covered: t("Check what is in front of its lens."),
  moved: t("Turn it back, or check its masks and zones."),
  out_of_focus: t("Clean its lens, or focus it."),
  wrong_clock: t("Set a time server in the camera."),
  low_frame_rate: t("Check its settings and its network."),
  low_bit_rate: t("Check its settings and its network."),
};
const MEASURED = ["wrong_clock", "low_frame_rate", "low_bit_rate"];
const LEAD_MS = 5000;

/** For a camera that sends video: `offline` ends only some time after it is back. */
export const faultNames = ({ status }: Camera): string =>
  (status.faults ?? [])
    .filter((fault) => fault.class !== "offline")
    .map((fault) => FAULT_NAMES[fault.class] ?? fault.class)
    .join(", ");

export function CameraFaults({ camera, onSeek }: { camera?: Camera; onSeek: (at: number) => void }) {
  const isBack = camera?.status.state === "recording";
  const faults = camera?.status.faults?.filter((fault) => !(isBack && fault.class === "offline")) ?? [];
  return (
    <>
      {faults.map(({ class: label, text, start, event_id }) => (
        <p key={event_id} class="bar" data-testid="fault">
          <span class="trouble">
            <b>{FAULT_NAMES[label] ?? label}</b> {MEASURED.includes(label) && `(${text}) `}
            {t("since {0}", formatMoment(Date.parse(start)))}. {REMEDIES[label]}
          </span>
          <button onClick={() => onSeek(Date.parse(start) - LEAD_MS)}>{t("Show it")}</button>
        </p>
      ))}
    </>
  );
}
