// The list of long operations with their progress, and its sign in the top bar.
import "./operations.css";
import { ArrowRight, Download, ListChecks, X } from "lucide-preact";
import { useEffect } from "preact/hooks";
import { api } from "../api";
import { withBase } from "../basePath";
import { attempt } from "../ui/Dialog";
import { EmptyState } from "../ui/EmptyState";
import { formatWhen, localTimes } from "../format";
import { IconButton } from "../ui/IconButton";
import { lateAnalysisWords } from "../events/AnalyseSkipped";
import { OPERATIONS_CHANGED, isOpen } from "./runOperation";
import { ErasureResult, FootageImport, OperationStatus } from "../operations";
import { t } from "../i18n";
import { Trouble } from "../ui/Form";
import { useLoad } from "../ui/useLoad";
import { useShared } from "../session";
import { ErasureReport } from "../erasing/ErasureReport";
import { ImportReport } from "../importing/ImportReport";
import { isImport, waitingText } from "../importing/waiting";

const kindNames = (): Record<OperationStatus["kind"], string> => ({
  look_again: t("Detect more classes in the past"),
  keep_footage: t("Save footage"),
  export: t("Export"),
  fetch_footage: t("Fetch footage from a site"),
  apply_rule: t("Apply a rule to the past"),
  import_cameras: t("Import cameras"),
  add_model: t("Add a model"),
  resend_dead_letters: t("Send failed messages again"),
  analyse_windows: t("Analyse skipped footage"),
  erase_tenant: t("Erase a tenant"),
  move_tenant: t("Move a tenant"),
  import_footage: t("Import videos"),
  shift_imported_footage: t("Correct the time"),
  erase_footage: t("Erase footage"),
  analyse_import: t("Import videos"),
  state_history: t("Apply a rule to the past"),
});

function stateName(operation: OperationStatus): string {
  const { state, progress } = operation;
  const names = { queued: t("Waiting"), succeeded: t("Done"), failed: t("Failed"), cancelled: t("Cancelled") };
  return names[state as keyof typeof names] ?? (waitingText(operation) || `${Math.floor(100 * progress)} %`);
}

/** The operations, read again every `openMs` while one is open, else every `idleMs` (0: never). An import stands for its analysis. */
function useOperations(openMs: number, idleMs: number) {
  const loaded = useLoad(
    async () => ((await api("list_operations", { kind: "all" })).items as OperationStatus[]).filter((each) => each.kind !== "analyse_import"),
    [],
    (items) => (items?.some(isOpen) ? openMs : idleMs),
  );
  useEffect(() => {
    addEventListener(OPERATIONS_CHANGED, loaded.reload);
    return () => removeEventListener(OPERATIONS_CHANGED, loaded.reload);
  }, []);
  return loaded;
}

/** Shown only while operations are open. */
export function OperationsSign() {
  return useOperations(5000, 0).data?.some(isOpen) ? (
    <a href="#/operations" class="button icon" title={t("Operations")} data-testid="operations-sign">
      <ListChecks aria-hidden="true" />
      <span class="visually-hidden">{t("Operations")}</span>
    </a>
  ) : null;
}

export function OperationsPage() {
  const { data, trouble } = useOperations(1000, 10_000);
  return (
    <section class="operations">
      <h1>{t("Operations")}</h1>
      <Trouble text={trouble} />
      {!data && !trouble && <p class="note">{t("Loading…")}</p>}
      {data?.length === 0 && (
        <EmptyState icon={ListChecks} title={t("No operations")}>
          <p>{t("Saving, exports and imports appear here. They go on when you close the page.")}</p>
        </EmptyState>
      )}
      <ul>{data?.map((each) => <OperationRow key={each.id} operation={each} />)}</ul>
    </section>
  );
}

function OperationRow({ operation }: { operation: OperationStatus }) {
  const { id, title, actor, created, state, progress, problem, cameras, kind } = operation;
  const { url, link, left_out } = operation.result as { url?: string; link?: string; left_out?: string };
  const known = useShared().cameras;
  const camera = cameras.length === 1 && known.find((each) => each.id === cameras[0])?.name;
  const name = kindNames()[kind] ?? kind;
  const facts = new Set([camera && title === cameras[0] ? "" : title, camera, formatWhen(Date.parse(created)), actor].filter(Boolean));
  const cancel = attempt(async () => {
    await api("cancel_operation", { id });
    dispatchEvent(new Event(OPERATIONS_CHANGED));
  });
  return (
    <li class="card" data-state={state} data-testid="operation">
      <div>
        <h2>{name}</h2>
        <p class="dim">{[...facts].join(" · ")}</p>
        {isOpen(operation) && <progress value={progress} aria-label={name} />}
        {kind === "analyse_windows" && state === "succeeded" && <p>{lateAnalysisWords(operation.result)}</p>}
        {isImport(operation) && state === "succeeded" && <ImportReport results={[operation.result as FootageImport]} />}
        {kind === "erase_footage" && state === "succeeded" && (
          <details>
            <summary>{t("Details")}</summary>
            <ErasureReport result={operation.result as ErasureResult} />
          </details>
        )}
        {kind === "export" && left_out && <p class="operation-problem">{left_out}</p>}
        {problem && <p class="operation-problem">{localTimes(String(problem.detail))}</p>}
      </div>
      <b>{stateName(operation)}</b>
      {operation.cancellable && <IconButton icon={X} label={t("Cancel")} onClick={cancel} />}
      {url?.startsWith("/v1/") && <IconButton icon={Download} label={t("Download")} href={withBase(url)} download />}
      {link?.startsWith("#/") && <IconButton icon={ArrowRight} label={t("Open")} href={link} />}
    </li>
  );
}
