// How much was analysed, what was not and why: stage by stage, and what the gate misses by its audit.
import { useEffect, useState } from "preact/hooks";
import { ArrowLeft } from "lucide-preact";
import { IconButton } from "../ui/IconButton";
import { AnalyseSkipped } from "./AnalyseSkipped";
import { Analysis, Stage, analysis, api } from "../api";
import { isOperator, ownsInstallation, useCameraName, useShared } from "../session";
import { useLoad } from "../ui/useLoad";
import { language, t } from "../i18n";

const AGAIN_MS = 60_000;
const STAGES: Record<string, string> = {
  gate: t("Gate: packet headers"),
  residual: t("Motion in one frame between key frames"),
  decode: t("Decoder"),
  difference: t("Difference from the background"),
  detector: t("Detector"),
  whole: t("Detector, rest of the window"),
  tiles: t("Detector, enlarged parts"),
  detail: t("Detector, enlarged picture"),
  audit: t("Audit of what the gate passed over"),
};

const WHY_NOT: Record<string, string> = {
  quiet: t("as nothing seemed to move"),
  camera: t("as the camera's own detector was in charge"),
  overload: t("for lack of time"),
  too_old: t("as they came too late"),
  codec: t("as their video format cannot be read"),
  unreadable: t("as their pictures cannot be read"),
  away: t("as their machine did not answer"),
  failed: t("as their analysis failed"),
  refused: t("as the database did not take what was found"),
};

const many = (count: number): string => count.toLocaleString(language);
const percent = (share: number): string => `${(100 * share).toFixed(share < 0.0995 && share > 0 ? 1 : 0)} %`;

/** What was analysed in the last day, renewed while somebody looks. */
function useAnalysis(camera: string): [Analysis | null, string, () => void] {
  const { data, trouble, reload } = useLoad(() => analysis(camera, AbortSignal.timeout(AGAIN_MS)), [camera], AGAIN_MS);
  return [data ?? null, trouble, reload];
}

/** Says so where most footage was not analysed, and nothing while all is well. */
export function AnalysisWarning() {
  const [shown] = useAnalysis("");
  const problem = shown && problemOf(shown);
  if (!problem) return null;
  return (
    <p class="trouble" role="status" data-testid="unseen">
      {problem} <a href="#/system">{t("See why")}</a>
    </p>
  );
}

export function AnalysisStatus() {
  const [camera, setCamera] = useState("");
  const nameOf = useCameraName();
  const [cameras, setCameras] = useState<string[]>([]);
  const { session } = useShared();
  const [shown, trouble, reload] = useAnalysis(camera);
  // Such as that another detector runs in place of the default one.
  const notice = useLoad(async () => (await api("list_models", {})).problem, [shown]).data;
  useEffect(() => {
    if (shown && !camera) setCameras(shown.cameras.map((each) => each.camera));
  }, [shown]);
  if (!shown) return <p class="note">{trouble || t("Loading…")}</p>;
  return (
    <>
      <div class="bar">
        <IconButton icon={ArrowLeft} label={t("Health")} href="#/health" />
        <h1>{t("Analysis in detail")}</h1>
      </div>
      <section class="account" data-testid="analysis">
        <p>{analysedWords(shown)}</p>
        {isOperator(session) && <AnalyseSkipped key={camera} camera={camera} onDone={reload} />}
        {trouble && <p class="trouble">{trouble}</p>}
        {notice && <p data-testid="model-notice">{notice}</p>}
        <Remedies />
        <p data-testid="missed">{missedWords(shown)}</p>
        <label>
          {t("Of")}{" "}
          <select value={camera} onChange={(event) => setCamera(event.currentTarget.value)}>
            <option value="">{t("all cameras")}</option>
            {cameras.map((id) => (
              <option key={id} value={id}>
                {nameOf(id)}
              </option>
            ))}
          </select>
        </label>
        <table>
          <thead>
            <tr>
              <th>{t("Stage")}</th>
              <th>{t("Received")}</th>
              <th>{t("Passed on")}</th>
              <th>{t("Share")}</th>
              <th>{t("Cost of one")}</th>
            </tr>
          </thead>
          <tbody>
            {shown.cascade.stages.map((stage) => (
              <StageRow key={stage.name} stage={stage} />
            ))}
          </tbody>
        </table>
      </section>
    </>
  );
}

/** "Fix" on the page Health leads here. */
function Remedies() {
  const { session } = useShared();
  if (!isOperator(session)) return null;
  return (
    <p class="bar">
      {t("If time is short, give cameras a sub stream. If nothing is analysed, check the models.")}
      <a class="button" href="#/settings/cameras">
        {t("Cameras")}
      </a>
      {session.role === "admin" && ownsInstallation(session) && (
        <a class="button" href="#/settings/models">
          {t("Models")}
        </a>
      )}
    </p>
  );
}

const StageRow = ({ stage }: { stage: Stage }) => (
  <tr data-testid={`stage-${stage.name}`}>
    <th scope="row">{STAGES[stage.name] ?? stage.name}</th>
    <td>{many(stage.seen)}</td>
    <td>{many(stage.passed)}</td>
    <td>{stage.share === null ? "" : percent(stage.share)}</td>
    <td>{stage.cost_ms === null ? "" : t("{0} ms", stage.cost_ms.toFixed(1))}</td>
  </tr>
);

/** When most of what should have been looked at was not. What is quiet need not be. */
function problemOf({ offered, looked, skipped }: Analysis): string {
  if (2 * looked >= offered - (skipped.quiet ?? 0) - (skipped.camera ?? 0)) return "";
  return looked
    ? t("Most footage of the last 24 hours that should have been analysed was not, so events are missing.")
    : t("No footage of the last 24 hours was analysed, so events are missing.");
}

function analysedWords({ offered, looked, skipped }: Analysis): string {
  if (!offered) return t("In the last 24 hours there was no footage to analyse.");
  const not = Object.entries(skipped)
    .sort(([, a], [, b]) => b - a)
    .map(([reason, count]) => `${many(count)} ${WHY_NOT[reason] ?? reason}`);
  return (
    t("In the last 24 hours {0} of {1} short pieces of footage were analysed.", many(looked), many(offered)) +
    (not.length ? t(" Skipped: {0}.", not.join(", ")) : "")
  );
}

/** What moves unseen, by the sample of what was passed over as quiet. */
function missedWords({ skipped, cascade }: Analysis): string {
  const { audited, low, high } = cascade.missed;
  if (!audited && !skipped.quiet) return "";
  const found = audited
    ? t(
        "something did in {0} to {1} of them (95 % sure, {2} checked).",
        percent(low),
        percent(high),
        many(audited),
      )
    : t("none was checked yet.");
  return t("Spot checks of those in which nothing seemed to move: {0}", found);
}
