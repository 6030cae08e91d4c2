// Why viewers see nothing of a camera that is turned away from its masks.
import { api } from "../api";
import { operates, useShared } from "../session";
import { attempt } from "../ui/Dialog";
import { useLoad } from "../ui/useLoad";
import { t } from "../i18n";

const WHILE_AWAY_MS = 3000;
const USUAL_MS = 30_000;
const HIDDEN = t("The camera is turned away from its masks, so its picture is hidden.");

type Times = { start: string; end?: string | null }[];
const timeAt = (times: Times, at: number) =>
  times.find(({ start, end }) => Date.parse(start) <= at && (!end || at < Date.parse(end)));

/** Without `everyMs` nothing is asked. */
function useTimes(id: string, everyMs: number) {
  const load = async (): Promise<Times> => (everyMs ? (await api("list_turned_away", { id })).items : []);
  const { data = [], reload } = useLoad(load, [id, everyMs], (times = []) =>
    timeAt(times, Date.now()) ? WHILE_AWAY_MS : everyMs,
  );
  return { times: data, reload };
}

/** Over a live picture. A turn ends a viewer's stream, so show it anew with each stream. */
export function TurnedAwayVeil({ id }: { id: string }) {
  const { times } = useTimes(id, operates(useShared().session, id) ? 0 : USUAL_MS);
  return timeAt(times, Date.now()) ? <div class="veil">{HIDDEN}</div> : null;
}

/** Beside the player of a camera with masks; `at` is undefined in the live view. */
export function TurnedAwayNote({ id, at }: { id: string; at?: number }) {
  const isOperator = operates(useShared().session, id);
  const { times, reload } = useTimes(id, WHILE_AWAY_MS);
  const time = timeAt(times, at ?? Date.now());
  if (!time || (!isOperator && at === undefined)) return null;
  const confirm = attempt(() => api("confirm_masks", { id }).then(reload));
  return (
    <section class="card padded form" role="status">
      <p>{isOperator ? t("The camera is turned away from its masks, so viewers get no picture.") : HIDDEN}</p>
      {isOperator && at === undefined && !time.end && (
        <button onClick={confirm}>{t("The masks fit this view")}</button>
      )}
    </section>
  );
}
