// The newest lines of the server's log. The address holds the filter.
import { useEffect, useState } from "preact/hooks";
import { api } from "../../api";
import { Pending } from "../../ui/Form";
import { Operations } from "../../operations";
import { formatMoment } from "../../format";
import { setQuery, useRoute } from "../../route";
import { useLoad } from "../../ui/useLoad";
import { useSettled } from "../../ui/useSettled";
import { t } from "../../i18n";
import "./server.css";

const RENEW_MS = 5000;
const LIMIT = 300;
const LEVELS = { INFO: t("All lines"), WARNING: t("Warnings and errors"), ERROR: t("Errors") };
type Level = NonNullable<Operations["get_log"][0]["level"]>;

export function ServerLog() {
  const { query } = useRoute();
  const [typed, setTyped] = useState(query.get("text") ?? "");
  const text = useSettled(typed);
  const [level, setLevel] = useState((Object.keys(LEVELS).find((each) => each === query.get("level")) ?? "INFO") as Level);
  useEffect(() => setQuery({ text, level: level === "INFO" ? "" : level }), [text, level]);
  const { data, trouble } = useLoad(() => api("get_log", { text, level, limit: LIMIT }), [text, level], RENEW_MS);
  const find = t("Find a camera, a process or a word");
  return (
    <>
      <div class="bar camera-tools">
        <input type="search" class="find" maxLength={200} aria-label={find} placeholder={find} value={typed} onInput={(event) => setTyped(event.currentTarget.value)} />
        <select aria-label={t("Lines to show")} value={level} onInput={(event) => setLevel(event.currentTarget.value as Level)}>
          {Object.entries(LEVELS).map(([value, label]) => (
            <option key={value} value={value}>
              {label}
            </option>
          ))}
        </select>
      </div>
      {(trouble || !data) && <Pending trouble={trouble} />}
      {data?.items.length === 0 && <p class="dim">{t("No line of the log fits.")}</p>}
      <ul class="rows log-lines">
        {data?.items.map((line) => (
          <li key={line.time + line.process} data-level={line.level}>
            <small>
              {formatMoment(Date.parse(line.time))} · {line.process}
              {line.level !== "INFO" && <b> · {line.level === "WARNING" ? t("Warning") : t("Error")}</b>}
            </small>
            <code lang="en">{line.message}</code>
          </li>
        ))}
      </ul>
      {data?.items.length === LIMIT && <small>{t("These are the newest {0} lines that fit.", LIMIT)}</small>}
    </>
  );
}
