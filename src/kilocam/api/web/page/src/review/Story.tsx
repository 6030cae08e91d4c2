// What happened, in the server's sentences. Each clause plays its moment.
import { ClauseOut } from "../operations";
import { formatClock } from "../format";
import { linkToEvent } from "../player/address";
import { t } from "../i18n";
import "./story.css";

type Given = { clauses?: ClauseOut[]; lang?: string; onOpen?: () => void };

export function Story({ clauses = [], lang, onOpen }: Given) {
  if (!clauses.length) return null;
  return (
    <p class="story" data-testid="story" lang={lang}>
      {clauses.map(({ text, camera, at, event_id: id }) => (
        <>
          <a href={linkToEvent({ id, camera, start: at })} title={t("Play {0}", formatClock(Date.parse(at)))} onClick={onOpen}>
            {text}
          </a>{" "}
        </>
      ))}
    </p>
  );
}
