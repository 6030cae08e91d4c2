// What an import has done: beside its film, and in the list of operations.
import { useState } from "preact/hooks";
import { formatDuration, localTimes } from "../format";
import { t } from "../i18n";
import { FootageImport } from "../operations";
import { linkToFilm } from "../player/address";
import { reloadView } from "../route";
import { useCameraName } from "../session";

const FIRST_LINES = 4;
const MORE_LINES = 100;

type Outcome = { results: FootageImport[]; refusals: string[] };
let last: Outcome = { results: [], refusals: [] };

/** The results of a camera are in order of time. */
function filmOf(results: FootageImport[], camera: string): string {
  const own = results.filter((each) => each.camera === camera);
  return linkToFilm({ ...own[0]!, to: own.at(-1)!.to });
}

/** Opens the film of the first camera. */
export function showImported({ results, refusals }: Outcome): void {
  last = { results, refusals };
  const film = filmOf(results, results[0]!.camera);
  if (location.hash === film) reloadView();
  else location.hash = film;
}

/** The outcome of this tab's last import, if that brought the film. */
export function LastImport({ camera, from }: { camera: string; from: number }) {
  const nameOf = useCameraName();
  const own = last.results.filter((each) => each.camera === camera);
  if (!own.length || Date.parse(own[0]!.from) !== from) return null;
  const others = new Set(last.results.map((each) => each.camera).filter((each) => each !== camera));
  return (
    <div class="import-report" data-testid="import-report">
      <ImportReport results={own} />
      <Lines lines={last.refusals} class="trouble" />
      {[...others].map((id) => (
        <a key={id} class="link advice" href={filmOf(last.results, id)}>
          {t("Also imported: {0}", nameOf(id))}
        </a>
      ))}
    </div>
  );
}

export function ImportReport({ results }: { results: FootageImport[] }) {
  const total = (field: "stored_s" | "existing_s" | "erased_s") => {
    const seconds = results.reduce((sum, each) => sum + each[field], 0);
    return seconds ? formatDuration(1000 * seconds) : "";
  };
  const [stored, existing, erased] = [total("stored_s"), total("existing_s"), total("erased_s")];
  const facts = [
    stored && t("Imported: {0}.", stored),
    existing && t("There already: {0}.", existing),
    erased && t("Erased earlier, so left out: {0}.", erased),
  ];
  return (
    <>
      <p>{facts.join(" ")}</p>
      <Lines lines={results.flatMap(({ notes }) => notes)} class="import-notes" />
    </>
  );
}

/** Sentences about files, of which there may be thousands. */
export function Lines({ lines, ...frame }: { lines: string[]; class: string; role?: "alert" }) {
  const [count, setCount] = useState(FIRST_LINES);
  if (!lines.length) return null;
  return (
    <div {...frame}>
      {lines.slice(0, count).map((line, n) => (
        <p key={n}>{localTimes(line)}</p>
      ))}
      {lines.length > count && <button onClick={() => setCount(count + MORE_LINES)}>{t("and {0} more", lines.length - count)}</button>}
    </div>
  );
}
