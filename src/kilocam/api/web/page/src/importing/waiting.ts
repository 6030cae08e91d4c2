// Tells when an import waits: its analysis gets only the CPU time that live cameras leave.
import { t } from "../i18n";
import { OperationStatus } from "../operations";

const STORING_SHARE = 0.2; // of the server's progress
const STILL_MS = 30_000;
const lastChanges = new Map<string, { progress: number; at: number }>();

export const isImport = ({ kind }: OperationStatus): boolean => kind === "import_footage" || kind === "shift_imported_footage";

/** Empty unless the footage is stored and its analysis has stood still for a while. */
export function waitingText(status: OperationStatus): string {
  const { id, state, progress, problem } = status;
  if (!isImport(status) || state !== "running" || problem || progress < STORING_SHARE) return "";
  if (lastChanges.get(id)?.progress !== progress) lastChanges.set(id, { progress, at: Date.now() });
  return Date.now() - lastChanges.get(id)!.at > STILL_MS ? t("Waiting for free CPU") : "";
}
