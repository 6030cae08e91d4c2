// Who watched, exported or changed what.
import { useState } from "preact/hooks";
import { api } from "../api";
import { Trouble } from "../ui/Form";
import { formatMoment, humanise, localTimes } from "../format";
import { useCameraName } from "../session";
import { useLoad } from "../ui/useLoad";
import { t } from "../i18n";

/** The fields of an entry that hold ids of cameras, with their names. */
function withNames(action: string, detail: string, nameOf: (id: string) => string): string {
  const named = (field: string) => field.replace(/"([\w.-]+)"/g, (_, id) => `"${nameOf(id)}"`);
  // Other texts in quotes are matched too, so that nothing inside them is taken for a field.
  return detail.replace(/(\bcameras?=|"cameras":|\bid=)(\[[^\]]*\]|"[^"]*")|"(?:[^"\\]|\\.)*"/g, (all, field, value) =>
    field && (field !== "id=" || action.endsWith("_camera")) ? field + named(value) : all,
  );
}

export function AuditLog() {
  const [wanted, setWanted] = useState<{ text: string; cursor?: string | null }>({ text: "" });
  const nameOf = useCameraName();
  const { data, trouble } = useLoad(() => api("list_audit_entries", wanted), [wanted]);
  return (
    <>
      <input
        type="search"
        maxLength={200}
        aria-label={t("Find a person, a camera or an action")}
        placeholder={t("Find a person, a camera or an action")}
        onInput={(event) => setWanted({ text: event.currentTarget.value })}
      />
      <Trouble text={trouble} />
      <ul class="rows">
        {data?.items.map(({ at, actor, actor_name, address, action, camera, detail }) => (
          <li>
            <small>{formatMoment(Date.parse(at))}</small>
            <b title={actor}>{actor_name || actor}</b>
            <span title={camera}>
              {humanise(action)} {nameOf(camera)}
            </span>
            <small class="spread">{localTimes(withNames(action, detail, nameOf))}</small>
            <small>{address}</small>
          </li>
        ))}
      </ul>
      {data?.next_cursor && (
        <button onClick={() => setWanted({ ...wanted, cursor: data.next_cursor })}>
          {t("Show older ones")}
        </button>
      )}
    </>
  );
}
