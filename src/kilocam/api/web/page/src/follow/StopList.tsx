// The stops of a route in order of time, each with its sightings.
import { X } from "lucide-preact";
import { EventCard } from "../events/EventCard";
import { MenuItem } from "../ui/Menu";
import { Stop } from "./stops";
import { formatWhen } from "../format";
import { useCameraName } from "../session";
import { t } from "../i18n";

const MINUTE_MS = 60_000;
const REASONS = {
  start: t("The chosen event"),
  plate: t("The same plate"),
  appearance: t("Looks alike; check it"),
};

type LeaveOut = (id: string) => void;

export function StopList({ stops, leaveOut }: { stops: Stop[]; leaveOut: LeaveOut }) {
  const nameOf = useCameraName();
  return (
    <ol class="route-stops">
      {stops.map(({ id, number, camera, from, sightings }, at) => {
        const minutes = Math.round((from - (stops[at - 1]?.to ?? from)) / MINUTE_MS);
        return (
          <li key={id} id={`stop-${number}`} tabIndex={-1} data-testid="stop">
            <div class="stop-title">
              <span class="stop-number">{number}</span>
              <h2>{nameOf(camera)}</h2>
            </div>
            <p class="dim">
              {formatWhen(from)}
              {minutes > 0 && ` · ${t("{0} min later", minutes)}`}
            </p>
            <div class="sightings">
              {sightings.map((sighting) => (
                <EventCard
                  key={sighting.id}
                  event={{ ...sighting, likeness: null }}
                  title={REASONS[sighting.reason]}
                  place=""
                  isCurrent={sighting.reason === "start"}
                  actions={sighting.reason !== "start" && <MenuItem icon={X} label={t("Leave out")} onClick={() => leaveOut(sighting.id)} />}
                  testId="sighting"
                />
              ))}
            </div>
          </li>
        );
      })}
    </ol>
  );
}
