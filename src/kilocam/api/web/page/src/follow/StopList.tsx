// The stops of a route in order of time, each with its sightings.
import { Route, X } from "lucide-preact";
import { EventPicture } from "../events/EventPicture";
import { IconButton } from "../ui/IconButton";
import { SightingOut } from "../operations";
import { Stop } from "./stops";
import { formatWhen } from "../format";
import { useCameraName } from "../session";
import { t } from "../i18n";
import { linkToEvent } from "../player/address";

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
        const title = `${nameOf(camera)} · ${formatWhen(from)}`;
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
                <Sighting key={sighting.id} {...{ sighting, title, leaveOut }} />
              ))}
            </div>
          </li>
        );
      })}
    </ol>
  );
}

type Given = { sighting: SightingOut; title: string; leaveOut: LeaveOut };

function Sighting({ sighting, title, leaveOut }: Given) {
  const { id, reason } = sighting;
  return (
    <div class="card sighting" data-reason={reason} data-testid="sighting">
      <a class="picture" href={linkToEvent(sighting)}>
        <span class="visually-hidden">{t("Play {0}", title)}</span>
        <EventPicture event={sighting} />
      </a>
      <footer>
        <small>{REASONS[reason]}</small>
        {reason !== "start" && (
          <>
            <IconButton icon={Route} label={t("Follow from here")} href={`#/follow/${id}`} />
            <IconButton icon={X} label={t("Leave out")} onClick={() => leaveOut(id)} />
          </>
        )}
      </footer>
    </div>
  );
}
