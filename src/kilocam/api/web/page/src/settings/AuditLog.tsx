// Who watched, exported or changed what. The address holds the search and the days.
import { useState } from "preact/hooks";
import { Download } from "lucide-preact";
import { AuditLines } from "../audit/AuditLines";
import { IconButton } from "../ui/IconButton";
import { fromInput } from "../format";
import { iso, urlOf } from "../api";
import { language, t } from "../i18n";
import { useSettled } from "../ui/useSettled";
import { setQuery, useRoute } from "../route";

const DAY_MS = 86_400_000;

/** When a day, or one some days later, begins on the clock of the page. Half-typed years are no days. */
function beginOf(day: string, later = 0): string | undefined {
  const time = Date.parse(day) + later * DAY_MS;
  return /^20\d\d-\d\d-\d\d$/.test(day) && time ? iso(fromInput(iso(time).slice(0, 19), time)) : undefined;
}

export function AuditLog() {
  const { query, visit } = useRoute();
  return <FilteredLog key={visit} query={query} />;
}

function FilteredLog({ query }: { query: URLSearchParams }) {
  const read = (name: string) => query.get(name) ?? "";
  const [typed, setTyped] = useState({ text: read("text"), from: read("from"), to: read("to") });
  const { text, from, to } = useSettled(typed);
  const field = (name: keyof typeof typed) => ({
    value: typed[name],
    onInput: ({ currentTarget: { value } }: { currentTarget: HTMLInputElement }) => {
      setTyped({ ...typed, [name]: value });
      setQuery({ [name]: value });
    },
  });
  const wanted = { text, language, from: beginOf(from), to: beginOf(to, 1) };
  const csv = urlOf("export_audit_entries", wanted);
  const find = t("Find a person, a camera or an action");
  return (
    <>
      <div class="bar audit-filter">
        <input type="search" maxLength={200} aria-label={find} placeholder={find} {...field("text")} />
        <label>
          <small>{t("From")}</small>
          <input type="date" max={typed.to} {...field("from")} />
        </label>
        <label>
          <small>{t("Until")}</small>
          <input type="date" min={typed.from} {...field("to")} />
        </label>
        <IconButton icon={Download} label={t("Export as CSV")} href={csv} download />
      </div>
      <AuditLines key={csv} wanted={wanted} />
    </>
  );
}
