// The head of a list of sightings or similar events: the picture that was asked about.
import { ComponentChildren } from "preact";
import { EventOut } from "../operations";
import { EventPicture } from "./EventPicture";
import { FaceLabel } from "../people/FaceLabel";
import { PlateLabel } from "./PlateLabel";
import { formatWhen } from "../format";
import { useCameraName } from "../session";

type Given = { event: EventOut; title: string; children: ComponentChildren };

export function AskedEvent({ event, title, children }: Given) {
  return (
    <div class="asked-event" data-testid="like">
      <div class="picture">
        <EventPicture event={event} />
      </div>
      <div>
        <h1>{title}</h1>
        <p class="dim">
          {formatWhen(Date.parse(event.start))} · {useCameraName()(event.camera)}
        </p>
        <PlateLabel {...event} />
        <FaceLabel {...event} />
        <div class="bar">{children}</div>
      </div>
    </div>
  );
}
