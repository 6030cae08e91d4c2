// How much of the time shown was not analysed, and the offer to analyse it.
import { iso } from "../../api";
import { formatDuration } from "../../format";
import { t } from "../../i18n";
import { lateAnalysisWords } from "../../events/AnalyseSkipped";
import { useOperation } from "../../operations/useOperation";
import { isOperator, useShared } from "../../session";
import { announce, attempt } from "../../ui/Dialog";
import { Player } from "../usePlayer";
import { canBeAnalysed, sumMissed } from "./unanalysed";

export function UnanalysedNote({ player: { id, camera, unanalysed, countAnalysis } }: { player: Player }) {
  const { session } = useShared();
  const { run, bar } = useOperation(t("Analyse skipped footage"));
  const parts = unanalysed[0] ?? [];
  const due = parts.filter(canBeAnalysed);
  const mayAnalyse = isOperator(session) && session.all_cameras && !camera?.site; // a site analyses by itself
  const analyse = async () => {
    const [from, to] = [Math.min(...due.map(({ from }) => from)), Math.max(...due.map(({ to }) => to))];
    announce(lateAnalysisWords(await run("analyse_windows", { cameras: [id], from: iso(from), to: iso(to) })));
    countAnalysis();
  };
  if (!parts.length) return bar;
  const duration = formatDuration(sumMissed(parts));
  return (
    <span class="unanalysed" data-testid="unanalysed">
      <i />
      {parts.every(({ cause }) => cause === "waiting") ? t("{0} not analysed yet", duration) : t("{0} not analysed", duration)}
      {bar || (mayAnalyse && !!due.length && <button onClick={attempt(analyse)}>{t("Analyse now")}</button>)}
    </span>
  );
}
