// The incidents of a summary. The line of each is the beginning of its story.
import { EventCard } from "../events/EventCard";
import { IncidentLineOut } from "../operations";
import { useOpenedIncident } from "./Reading";

export function IncidentLines({ lines, lang, opensFirst }: { lines: IncidentLineOut[]; lang?: string; opensFirst?: boolean }) {
  const opened = useOpenedIncident(opensFirst && !lines[0]?.description ? (lines[0]?.event.id ?? "") : "");
  if (!lines.length) return null;
  return (
    <div class="event-cards incidents" lang={lang}>
      {lines.map(({ event, description, ...told }, at) => (
        <EventCard
          key={event.id + event.start}
          event={event}
          incident={{ ...told, description: description ?? (at ? null : opened?.description) }}
          title={told.story[0]?.text.replace(/[.,;]$/, "")}
          testId="incident-line"
        />
      ))}
    </div>
  );
}
