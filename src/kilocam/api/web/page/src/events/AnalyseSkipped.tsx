// Has the footage analysed that was left out in the last day.
import { useState } from "preact/hooks";
import { OperationStatus } from "../operations";
import { runOperation } from "../operations/runOperation";
import { Trouble } from "../ui/Form";
import { language, t } from "../i18n";

const HOUR_MS = 3_600_000;

/** The result of the operation `analyse_windows`. */
export function lateAnalysisWords(result: OperationStatus["result"]): string {
  const many = (name: string) => Number(result[name]).toLocaleString(language);
  return [
    t("Pieces analysed: {0}. New events: {1}.", many("analysed"), many("events")),
    result.unreadable && t("Deleted or damaged: {0}.", many("unreadable")),
    result.no_footage && t("Not recorded or no longer stored: {0}.", many("no_footage")),
    result.away && t("On a machine that does not answer: {0}.", many("away")),
    result.waiting && t("Left to live analysis: {0}.", many("waiting")),
  ]
    .filter(Boolean)
    .join(" ");
}

export function AnalyseSkipped({ camera, onDone }: { camera: string; onDone: () => void }) {
  const [{ progress, words, trouble }, show] = useState<{ progress?: number; words?: string; trouble?: string }>({});
  const begin = () => {
    const from = new Date((Math.floor(Date.now() / HOUR_MS) - 24) * HOUR_MS).toISOString(); // as the counts
    const given = { cameras: camera ? [camera] : [], from, to: new Date().toISOString() };
    show({ progress: 0 });
    runOperation("analyse_windows", given, (progress) => show({ progress }))
      .then((result) => show({ words: lateAnalysisWords(result) }))
      .catch((error) => show({ trouble: error.message }))
      .finally(onDone);
  };
  return (
    <div class="bar" data-testid="analyse-skipped">
      <button onClick={begin} disabled={progress !== undefined}>
        {t("Analyse skipped footage")}
      </button>
      {progress !== undefined && <progress value={progress} aria-label={t("Analyse skipped footage")} />}
      {words && <span role="status">{words}</span>}
      <Trouble text={trouble ?? ""} />
    </div>
  );
}
