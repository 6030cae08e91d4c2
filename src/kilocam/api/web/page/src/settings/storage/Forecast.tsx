// Whether the footage will fit on the disks, and into the folder of a NAS.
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

/** Whether the place that has to hold the oldest footage is too small for it. */
export const isShortOfSpace = (space: RetentionOut): boolean =>
  space.has_object_store ? !!space.object_store_space?.is_short : (space.days_that_fit ?? Infinity) < space.promised_days;

/** `limit` is the size limit that was set for each machine. */
export function Forecast({ space, limit = 0 }: { space: RetentionOut; limit?: number }) {
  const { used_bytes, needed_bytes, capacity_bytes, days_that_fit, promised_days, has_object_store } = space;
  // Further tenants get no sizes.
  if (!capacity_bytes && days_that_fit !== null)
    return <p>{t("Room on the disks: about {0}", formatDays(days_that_fit))}</p>;
  if (!capacity_bytes) return <p class="dim">{t("No recorder has reported its disks yet.")}</p>;
  const store = space.object_store_space;
  const [isShort, isFailing] = [isShortOfSpace(space), !!space.object_store_problems.length];
  const isLimited = [space, ...space.machines].some((each) => each.capacity_bytes === limit);
  const [used, room] = store ? [store.stored_bytes, store.stored_bytes + store.free_bytes] : [used_bytes, capacity_bytes];
  const share = (bytes: number) => ({ width: `${Math.min(100, (100 * bytes) / room)}%` });
  const Icon = isShort || isFailing ? TriangleAlert : CircleCheck;
  const well = has_object_store ? t("Older footage is in the object store.") : t("That fits.");
  return (
    <div class={`forecast ${isShort || isFailing ? "short" : ""}`} data-testid="forecast">
      {days_that_fit === null ? (
        <p>{t("The forecast appears once a camera records.")}</p>
      ) : (
        <p>
          <Icon aria-hidden="true" />{" "}
          <b role="status">{isShort ? t("That does not fit.") : isFailing ? t("The NAS or object store has a problem.") : well}</b>{" "}
          {!!promised_days &&
            t("It takes about {0} for up to {1}.", formatBytes(needed_bytes), formatDays(promised_days))}{" "}
          {!has_object_store &&
            (isShort || !promised_days) &&
            t("The oldest footage will go after about {0}.", formatDays(days_that_fit))}{" "}
          {isShort &&
            store?.days_that_fit != null &&
            t("The NAS is full with about {0} of footage, and then takes no more copies.", formatDays(store.days_that_fit))}{" "}
          {isShort && isLimited && !has_object_store && t("The disks have more room: raise the size limit.")}
        </p>
      )}
      <div class="space-bar" aria-hidden="true">
        <span style={share(promised_days || days_that_fit === null ? needed_bytes : room)} />
        <span style={share(used)} />
      </div>
      {store && (
        <small data-testid="store-space">
          {t("NAS {0}: {1} of footage, {2} free", store.name, formatBytes(store.stored_bytes), formatBytes(store.free_bytes))}
        </small>
      )}
      <small>{describeSpace(space)}</small>
    </div>
  );
}
