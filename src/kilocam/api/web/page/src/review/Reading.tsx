// What a model reads in an incident's pictures, and why it matters.
import { Eye, Flag } from "lucide-preact";
import { DescriptionOut, ImportanceOut } from "../operations";
import { api } from "../api";
import { language, t } from "../i18n";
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
export function useOpenedIncident(id: string) {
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
