// Which gaps of a camera were filled from its SD card, and which could not be.
import { api } from "../api";
import { formatDuration, formatTimeSpan } from "../format";
import { CardFillOut } from "../operations";
import { useLoad } from "../ui/useLoad";
import { t } from "../i18n";
import "./card.css";

const RENEW_MS = 5000;

const STATES: Record<CardFillOut["state"], string> = {
  open: t("Waits for the camera"),
  waiting: t("Waits for the card"),
  filled: t("Filled"),
  partly: t("Partly filled"),
  failed: t("Not filled"),
};

function Fill({ fill }: { fill: CardFillOut }) {
  const length = formatDuration(fill.seconds * 1000);
  const isPart = fill.filled_seconds > 0 && fill.state !== "filled";
  return (
    <li>
      <span>{formatTimeSpan(Date.parse(fill.start), Date.parse(fill.end))}</span>
      <span class="dim">
        {isPart ? t("{0} of {1}", formatDuration(fill.filled_seconds * 1000), length) : length}
      </span>
      <b class={fill.state}>{STATES[fill.state]}</b>
      {fill.problem && <small>{fill.problem}</small>}
      {fill.by_clock && <small>{t("Placed by the camera's clock, as no picture matched.")}</small>}
    </li>
  );
}

export function CardFills({ camera }: { camera: string }) {
  const { data } = useLoad(() => api("get_card", { id: camera }), [camera], RENEW_MS);
  if (!data || data.state === "off") return null;
  const fills = data.fills ?? [];
  return (
    <section class="card-fills" data-testid="card-fills">
      <h3>{t("Gaps filled from the SD card")}</h3>
      {(data.problem || !fills.length) && <small class="dim">{data.problem || t("No gap so far.")}</small>}
      <ul>
        {fills.map((fill) => (
          <Fill key={fill.start} fill={fill} />
        ))}
      </ul>
    </section>
  );
}
