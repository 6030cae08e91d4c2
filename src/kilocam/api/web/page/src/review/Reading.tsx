// What a model reads in an incident's pictures, why it matters, and both as a line of a summary.
import { Eye, Flag } from "lucide-preact";
import { DescriptionOut, ImportanceOut, IncidentLineOut } from "../operations";
import { EventPicture } from "../events/EventPicture";
import { Story } from "./Story";
import { api } from "../api";
import { className } from "../ui/classes";
import { formatWhen } from "../format";
import { language, t } from "../i18n";
import { linkToEvent } from "../player/address";
import { useCameraName } from "../session";
import { useEffect, useState } from "preact/hooks";
import { useLoad } from "../ui/useLoad";

const REST_MS = 700; // who only steps through events keeps no model busy

export function Reading({ description }: { description?: DescriptionOut | null }) {
  if (!description) return null;
  const { title, text, model } = description;
  return (
    <span class="incident-reading" data-testid="reading">
      {title && <b lang="en">{title}</b>} <span lang="en">{text}</span>{" "}
      <small class="dim" title={t("{0} has looked at some pictures. It can be wrong.", model)}>
        <Eye aria-hidden="true" /> {t("A model's reading")}
      </small>
    </span>
  );
}

export function Reasons({ importance }: { importance?: ImportanceOut }) {
  const text = importance?.reasons?.join(" · ");
  if (!text) return null;
  return (
    <small class={importance!.is_important ? "reason" : "reason dim"} data-testid="reasons">
      <Flag aria-hidden="true" /> {text[0]!.toUpperCase() + text.slice(1)}
    </small>
  );
}

/** The incident of an event that somebody has opened. The server describes it, unless that is done. */
function useOpenedIncident(id: string) {
  const [event, setEvent] = useState("");
  useEffect(() => {
    const timer = setTimeout(() => setEvent(id), REST_MS);
    return () => clearTimeout(timer);
  }, [id]);
  return useLoad(async () => (event ? (await api("describe_incident", { event, language })).incidents : {}), [event]).data?.[id];
}

export function OpenedIncident({ event }: { event: string }) {
  const { description, importance } = useOpenedIncident(event) ?? {};
  if (!description && !importance?.reasons?.length) return null;
  return (
    <p class="card opened-incident" data-testid="opened-incident">
      <Reading {...{ description }} /> <Reasons {...{ importance }} />
    </p>
  );
}

type Lines = { lines: IncidentLineOut[]; lang?: string; opensFirst?: boolean };

export function IncidentLines({ lines, lang, opensFirst }: Lines) {
  const nameOf = useCameraName();
  const opened = useOpenedIncident(opensFirst && !lines[0]?.description ? (lines[0]?.event.id ?? "") : "");
  if (!lines.length) return null;
  return (
    <ul class="incident-lines" lang={lang}>
      {lines.map(({ event, story, importance, description }, at) => {
        const place = `${formatWhen(Date.parse(event.start))} · ${nameOf(event.camera)}`;
        return (
          <li key={event.id} class={importance.is_important ? "card important" : "card"} data-testid="incident-line">
            <a href={linkToEvent(event)} aria-label={t("Play {0}", place)}>
              <EventPicture event={{ ...event, title: "" }} />
            </a>
            <div>
              <b>{place}</b>
              <Reading description={description ?? (at ? null : opened?.description)} />
              {story.length ? <Story clauses={story} /> : className(event.class)}
              <Reasons {...{ importance }} />
            </div>
          </li>
        );
      })}
    </ul>
  );
}
