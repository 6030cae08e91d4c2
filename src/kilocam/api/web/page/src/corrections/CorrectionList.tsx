// The corrections of a camera, each with its picture and a button that undoes it.
import { useState } from "preact/hooks";
import { Undo2 } from "lucide-preact";
import { api, urlOf } from "../api";
import { formatWhen } from "../format";
import { t } from "../i18n";
import { CorrectionOut } from "../operations";
import { className } from "../ui/classes";
import { announce, attempt } from "../ui/Dialog";
import { IconButton } from "../ui/IconButton";
import { useLoad } from "../ui/useLoad";
import { countCorrections, undoCorrection, useCorrections } from "./changes";
import "./corrections.css";

const PAGE = 12;

async function loadNewest(id: string, count: number) {
  const items: CorrectionOut[] = [];
  let cursor: string | null = null;
  do {
    const limit = Math.min(500, count - items.length);
    const page: { items: CorrectionOut[]; next_cursor: string | null } = await api("list_corrections", {
      id,
      limit,
      cursor,
    });
    items.push(...page.items);
    cursor = page.next_cursor;
  } while (cursor && items.length < count);
  return { id, items, hasMore: !!cursor };
}

/** The player already says when the camera is gone or the database is away. */
export function CorrectionList({ camera }: { camera: string }) {
  const [count, setCount] = useState(PAGE);
  useCorrections();
  const { data } = useLoad(() => loadNewest(camera, count), [camera, count, countCorrections()]);
  if (data?.id !== camera || !data.items.length) return null;
  return (
    <section class="rules-panel corrections" data-testid="corrections">
      <h2>{t("Corrections")}</h2>
      <ul class="rule-list">
        {data.items.map((each) => (
          <CorrectionRow key={each.event_id} {...each} />
        ))}
      </ul>
      {data.hasMore && <button onClick={() => setCount(count + 4 * PAGE)}>{t("Show more")}</button>}
    </section>
  );
}

function CorrectionRow({ event_id, camera, detected, class: label, is_remembered, best, by, at }: CorrectionOut) {
  const title = `${className(detected)} → ${label ? className(label) : t("Dismissed")}`;
  const undo = () => undoCorrection({ id: event_id, camera }).then(() => announce(t("Undone")));
  return (
    <li class="card">
      <a href={`#/camera/${camera}?at=${best}`} aria-label={t("Play {0}", title)}>
        <img src={urlOf("get_correction_picture", { id: camera, event_id })} alt="" loading="lazy" />
      </a>
      <span class="spread">
        <b>{title}</b>
        <small>{is_remembered ? t("Also what looks the same at this place") : t("This event only")}</small>
        <small>{[formatWhen(Date.parse(at)), by].filter(Boolean).join(" · ")}</small>
      </span>
      <IconButton icon={Undo2} label={t("Undo")} onClick={attempt(undo)} />
    </li>
  );
}
