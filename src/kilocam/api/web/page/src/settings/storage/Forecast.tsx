// Whether the footage will fit on the disks.
import { CircleCheck, TriangleAlert } from "lucide-preact";
import { formatBytes } from "../../format";
import { formatDays } from "./durations";
import { RetentionOut } from "../../operations";
import { t } from "../../i18n";

/** The figures that Cameras and Storage both show. */
export const describeSpace = (space: RetentionOut): string =>
  [
    t("{0} of {1} used", formatBytes(space.used_bytes), formatBytes(space.capacity_bytes)),
    !!space.bytes_per_day && t("{0} a day", formatBytes(space.bytes_per_day)),
    space.days_that_fit !== null && t("Room on the disks: about {0}", formatDays(space.days_that_fit)),
  ]
    .filter(Boolean)
    .join(" · ");

/** `limit` is the size limit of each machine. */
export function Forecast({ space, limit = 0 }: { space: RetentionOut; limit?: number }) {
  const { used_bytes, needed_bytes, capacity_bytes, days_that_fit, promised_days, has_object_store } = space;
  // Further tenants get no sizes.
  if (!capacity_bytes && days_that_fit !== null)
    return <p>{t("Room on the disks: about {0}", formatDays(days_that_fit))}</p>;
  if (!capacity_bytes) return <p class="dim">{t("No recorder has reported its disks yet.")}</p>;
  const isShort = !has_object_store && days_that_fit !== null && days_that_fit < promised_days;
  const isLimited = [space, ...space.machines].some((each) => each.capacity_bytes === limit);
  const share = (bytes: number) => ({ width: `${Math.min(100, (100 * bytes) / capacity_bytes)}%` });
  const Icon = isShort ? TriangleAlert : CircleCheck;
  return (
    <div class={`forecast ${isShort ? "short" : ""}`} data-testid="forecast">
      {days_that_fit === null ? (
        <p>{t("The forecast appears once a camera records.")}</p>
      ) : (
        <p>
          <Icon aria-hidden="true" />{" "}
          <b role="status">
            {isShort ? t("That does not fit.") : has_object_store ? t("Older footage is in the object store.") : t("That fits.")}
          </b>{" "}
          {!!promised_days &&
            t("It takes about {0} for up to {1}.", formatBytes(needed_bytes), formatDays(promised_days))}{" "}
          {(isShort || !(promised_days || has_object_store)) &&
            t("The oldest footage will go after about {0}.", formatDays(days_that_fit))}{" "}
          {isShort && isLimited && t("The disks have more room: raise the size limit.")}
        </p>
      )}
      <div class="space-bar" aria-hidden="true">
        <span style={share(promised_days || days_that_fit === null ? needed_bytes : capacity_bytes)} />
        <span style={share(used_bytes)} />
      </div>
      <small>{describeSpace(space)}</small>
    </div>
  );
}
