// The sentences of the audit log under their days, page after page.
import { useState } from "preact/hooks";
import * as icons from "lucide-preact";
import { AuditEntryOut, Operations } from "../operations";
import { EmptyState } from "../ui/EmptyState";
import { Trouble } from "../ui/Form";
import { api } from "../api";
import { formatDate, formatMinute, formatMoment } from "../format";
import { t } from "../i18n";
import { useLoad } from "../ui/useLoad";
import "./audit.css";

const LONG_FACTS = 160; // letters
const ICONS: [RegExp, icons.LucideIcon][] = [
  [/refused$/, icons.ShieldAlert],
  [/^sign_in/, icons.LogIn],
  [/^(remove|revoke)_/, icons.Trash2],
  [/^export_/, icons.Download],
  [/share/, icons.Link],
  [/^keep_/, icons.Bookmark],
  [/^(watch|get)_/, icons.Eye],
  [/^(search|ask|find|preview)/, icons.Search],
];

export function AuditLines({ wanted }: { wanted: Operations["list_audit_entries"][0] }) {
  const [before, setBefore] = useState<{ items: AuditEntryOut[]; next_cursor: string | null }>();
  const { data, trouble } = useLoad(async () => {
    const page = await api("list_audit_entries", { ...wanted, cursor: before?.next_cursor, merged: true, limit: 500 });
    return { ...page, items: [...(before?.items ?? []), ...page.items] };
  }, [before]);
  const days = new Map<string, AuditEntryOut[]>();
  for (const entry of data?.items ?? []) {
    const day = formatDate(Date.parse(entry.at));
    if (!days.has(day)) days.set(day, []);
    days.get(day)!.push(entry);
  }
  return (
    <>
      {[...days].map(([day, entries]) => (
        <section key={day} class="audit-day">
          <h2>{day}</h2>
          <ul class="card">{entries.map(showLine)}</ul>
        </section>
      ))}
      <Trouble text={trouble} />
      {data?.items.length === 0 && (
        <EmptyState icon={icons.ScrollText} title={t("No entries")}>
          <p>{t("Try other days or fewer words.")}</p>
        </EmptyState>
      )}
      {data?.next_cursor && <button onClick={() => setBefore({ ...data })}>{t("Show older ones")}</button>}
    </>
  );
}

function showLine({ at, action, address, sentence, facts }: AuditEntryOut) {
  const Icon = ICONS.find(([pattern]) => pattern.test(action))?.[1] ?? icons.Pencil;
  const more = facts.join(" · ");
  return (
    <li data-testid="audit-line">
      <small title={formatMoment(Date.parse(at))}>{formatMinute(Date.parse(at))}</small>
      <Icon aria-hidden="true" />
      {more.length > LONG_FACTS ? (
        <details>
          <summary>{sentence}</summary>
          <small>{more}</small>
        </details>
      ) : (
        <div>
          {sentence} <small>{more}</small>
        </div>
      )}
      <small class="audit-address">{address}</small>
    </li>
  );
}
