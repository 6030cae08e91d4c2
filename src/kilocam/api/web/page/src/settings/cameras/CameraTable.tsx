// The cameras as a table that can be sorted by each column.
import { useState } from "preact/hooks";
import { ArrowDown, ArrowUp, Pencil } from "lucide-preact";
import { api } from "../../api";
import { CameraOut } from "../../operations";
import { CameraStateLabel } from "../../live/LiveView";
import { IconButton } from "../../ui/IconButton";
import { daysOf, inWords } from "../storage/durations";
import { formatBitrate } from "../../format";
import { isImported, isRecording } from "../../live/cameraState";
import { setQuery, useRoute } from "../../route";
import { toggled } from "../../ui/Form";
import { useLoad } from "../../ui/useLoad";
import { useShared } from "../../session";
import { language, t } from "../../i18n";

type Row = { camera: CameraOut; keep: string };
type Given = {
  cameras: CameraOut[];
  ticked: string[];
  setTicked: (ids: string[]) => void;
  edit: (camera: CameraOut) => void;
};

const PAGE_ROWS = 100;
const { compare } = new Intl.Collator(language, { numeric: true });
const tags = ({ groups, labels }: CameraOut) => [...groups, ...labels].join(" · ");
const isWell = (camera: CameraOut) => isRecording(camera) && !camera.status.reason && !camera.status.faults?.length;
const stateRank = (camera: CameraOut) => (isImported(camera) ? 2 : Number(isWell(camera)));
const byName = (a: Row, b: Row) => compare(a.camera.name, b.camera.name);
const COLUMNS: [id: string, title: string, order: typeof byName][] = [
  ["name", t("Name"), byName],
  ["groups", t("Groups"), (a, b) => compare(tags(a.camera), tags(b.camera))],
  ["state", t("State"), (a, b) => stateRank(a.camera) - stateRank(b.camera)],
  ["keep", t("Kept for"), (a, b) => daysOf(a.keep) - daysOf(b.keep)],
  ["size", t("Data rate"), (a, b) => a.camera.status.bitrate_bps - b.camera.status.bitrate_bps],
];

/** `sort` is a column, with a minus for the reverse order. */
function useRows(cameras: CameraOut[], sort: string): Row[] {
  const inputs = useShared().cameras.map((each) => [each.id, each.groups, "keep" in each && each.keep]);
  const rules = useLoad(() => api("list_retention_rules", {}), [inputs.join()]).data;
  const ruleOf = new Map(rules?.items.map(({ camera, rule }) => [camera, rule]));
  const order = COLUMNS.find(([id]) => sort.endsWith(id))?.[2] ?? byName;
  return cameras
    .map((camera) => ({ camera, keep: (ruleOf.get(camera.id) ?? rules?.default)?.keep ?? "" }))
    .sort((a, b) => (sort.startsWith("-") ? order(b, a) : order(a, b)) || byName(a, b));
}

const Tick = ({ label, ...input }: { label: string; checked: boolean; onChange: () => void }) => (
  <label class="check">
    <input type="checkbox" aria-label={label} {...input} />
  </label>
);

export function CameraTable(given: Given) {
  const { cameras, ticked, setTicked } = given;
  const [sort, setSort] = useState(useRoute().query.get("sort") ?? "name");
  const [count, setCount] = useState(PAGE_ROWS);
  const rows = useRows(cameras, sort);
  const isAll = !!cameras.length && cameras.every(({ id }) => ticked.includes(id));
  const [Arrow, direction] = sort.startsWith("-") ? [ArrowDown, "descending" as const] : [ArrowUp, "ascending" as const];
  const sortBy = (next: string) => {
    setSort(next);
    setQuery({ sort: next });
  };
  return (
    <>
      <table class="card camera-table">
        <thead>
          <tr>
            <th>
              <Tick
                label={t("Choose all")}
                checked={isAll}
                onChange={() => setTicked(isAll ? [] : cameras.map(({ id }) => id))}
              />
            </th>
            {COLUMNS.map(([id, title]) => (
              <th key={id} class={`by-${id}`} aria-sort={sort.endsWith(id) ? direction : undefined}>
                <button onClick={() => sortBy(sort === id ? `-${id}` : id)}>
                  {title} {sort.endsWith(id) && <Arrow aria-hidden="true" />}
                </button>
              </th>
            ))}
            <th>
              <span class="visually-hidden">{t("Change")}</span>
            </th>
          </tr>
        </thead>
        <tbody>
          {rows.slice(0, count).map((row) => (
            <CameraRow key={row.camera.id} {...row} {...given} />
          ))}
        </tbody>
      </table>
      {rows.length > count && <button onClick={() => setCount(2 * count)}>{t("Show more")}</button>}
    </>
  );
}

function CameraRow({ camera, keep, ticked, setTicked, edit }: Row & Given) {
  const { id, name, status } = camera;
  return (
    <tr>
      <td>
        <Tick label={name} checked={ticked.includes(id)} onChange={() => setTicked(toggled(ticked, id))} />
      </td>
      <td>
        <a href={`#/camera/${id}`}>
          <b>{name}</b>
        </a>
      </td>
      <td class="by-groups dim">{tags(camera)}</td>
      <td>
        {isWell(camera) && !status.sub_stream_problem ? (
          <span class="state good">
            <i />
            {t("Recording")}
          </span>
        ) : (
          <CameraStateLabel camera={camera} silentSince={null} />
        )}
      </td>
      <td class="by-keep">{camera.site ? t("set at the site") : inWords(keep)}</td>
      <td class="by-size dim">{!!status.bitrate_bps && formatBitrate(status.bitrate_bps)}</td>
      <td>
        <IconButton icon={Pencil} label={t("Change {0}", name)} onClick={() => edit(camera)} />
      </td>
    </tr>
  );
}
