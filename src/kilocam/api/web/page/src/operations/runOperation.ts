// Begins a long call as an operation, which goes on when the tab closes, and waits for its end.
import { ApiError, api } from "../api";
import { OperationStatus, Operations } from "../operations";
import { newId } from "../ui/Form";
import { t } from "../i18n";

/** An event of the window: this tab has begun an operation, or seen its end. */
export const OPERATIONS_CHANGED = "kilocam-operations";
const START_ATTEMPTS = 3;

export const isOpen = ({ state }: OperationStatus): boolean => state === "queued" || state === "running";
const sleep = (ms: number) => new Promise((done) => setTimeout(done, ms));

/** The answer, also if the server is away for some attempts. */
export async function patiently<T>(ask: () => Promise<T>, attempts: number): Promise<T> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await ask();
    } catch (error) {
      if (attempt >= attempts || ![0, 429, 502, 503, 504].includes((error as ApiError).status)) throw error;
      await sleep(Math.min(attempt, 10) * 1000);
    }
  }
}

/** Its result; a failure is thrown like that of any call. `onProgress` gets 0 to 1. */
export async function runOperation<N extends keyof Operations>(
  name: N,
  given: Operations[N][0],
  onProgress?: (progress: number, status: OperationStatus) => void,
): Promise<OperationStatus["result"]> {
  const headers = { prefer: "respond-async", "idempotency-key": newId() + newId() };
  let status = (await patiently(() => api(name, given, headers), START_ATTEMPTS)) as OperationStatus;
  dispatchEvent(new Event(OPERATIONS_CHANGED));
  for (let waitMs = 100; isOpen(status); waitMs = Math.min(2 * waitMs, 1000)) {
    onProgress?.(status.progress, status);
    await sleep(waitMs);
    status = (await patiently(() => api("get_operation", { id: status.id }), Infinity)) as OperationStatus;
  }
  dispatchEvent(new Event(OPERATIONS_CHANGED));
  if (status.state === "succeeded") return status.result;
  const problem = status.problem as { status: number; detail: string; errors?: ApiError["fields"] } | null;
  throw new ApiError(problem?.status ?? 409, problem?.detail ?? t("Cancelled"), problem?.errors);
}
