// Teaches a box: the score, the pictures that Kilocam doubts or offers, and the examples.
import { CalendarClock, RefreshCw } from "lucide-preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { api, iso } from "../api";
import { MissingModel } from "../ask/MissingModel";
import { fromInput, toInput } from "../format";
import { t } from "../i18n";
import { StateBoxOut, StateExamplesOut } from "../operations";
import { announce, attempt, closeDialog, openDialog } from "../ui/Dialog";
import { Field, Form, Trouble, Values } from "../ui/Form";
import { IconButton } from "../ui/IconButton";
import { useLoad } from "../ui/useLoad";
import { SortPictures, Sorting } from "./SortPictures";
import { idsOf } from "./stateText";

const RENEW_MS = 5000;
const ENOUGH = 3; // examples of each state
const AROUND_MS = 15 * 60_000;

/** Requests take turns, so that an older answer never replaces a newer one. */
function useExamples(box: StateBoxOut, onChange: () => void) {
  const [taught, setTaught] = useState<StateExamplesOut>();
  const last = useRef<Promise<unknown>>(Promise.resolve());
  const loadAfter = (change?: () => Promise<unknown>) => {
    const done = last.current.then(change).then(() => api("get_state_examples", idsOf(box))).then(setTaught);
    last.current = done.catch(() => undefined); // its caller shows the failure
    return done;
  };
  const sort: Sorting["sort"] = (at, state) =>
    loadAfter(() =>
      state ? api("put_state_example", { ...idsOf(box), at, state }) : api("remove_state_example", { ...idsOf(box), at: at! }),
    ).then(onChange);
  return { ...useLoad(() => loadAfter(), [], RENEW_MS), taught, sort };
}

export function Teaching({ box, onChange, onPast }: { box: StateBoxOut; onChange: () => void; onPast: () => void }) {
  const { taught, trouble, reload, sort } = useExamples(box, onChange);
  useEffect(onPast, [taught?.past.progress ?? null]);
  // New doubts would move the offered pictures away from under the pointer.
  const doubtsLead = useRef(box.doubts > 0).current;
  if (!taught) return <Trouble text={trouble} />;
  if (taught.missing_model)
    return (
      <section class="card state-card">
        <h2>{t("States need a model")}</h2>
        <p class="dim">{t("It is downloaded once, and runs on the machine that records the camera.")}</p>
        <MissingModel name={taught.missing_model} askAgain={reload} />
      </section>
    );
  const { examples, doubts } = taught;
  const sorting = { box, examples, sort };
  const doubted = doubts.length > 0 && (
    <section class="state-section" data-testid="state-doubts">
      <h2>{t("Kilocam is unsure about these")}</h2>
      <SortPictures {...sorting} times={doubts.map(({ at }) => at)} isRemovable />
    </section>
  );
  const byState = box.states.flatMap(({ name }) => examples.filter(({ state }) => state === name));
  return (
    <>
      <Trouble text={trouble} />
      <Score {...{ box, taught }} />
      {doubtsLead && doubted}
      <Offers {...sorting} />
      {!doubtsLead && doubted}
      {examples.length > 0 && (
        <section class="state-section" data-testid="state-examples">
          <h2>{t("Examples")}</h2>
          <SortPictures {...sorting} times={byState.map(({ at }) => at)} isRemovable />
        </section>
      )}
    </>
  );
}

function Score({ box, taught: { examples, tested, right, past } }: { box: StateBoxOut; taught: StateExamplesOut }) {
  const lacking = box.states
    .map(({ name }) => ({ name, count: ENOUGH - examples.filter(({ state }) => state === name).length }))
    .filter(({ count }) => count > 0);
  const advice = lacking.length
    ? t("Please sort more: {0}", lacking.map(({ name, count }) => `${count} × ${name}`).join(", "))
    : right < tested
      ? t("Check the marked examples, and sort more pictures like them.")
      : t("Other light or weather can look different. Kilocam then asks you here.");
  return (
    <div class="card state-score" data-testid="state-score">
      <div role="status">
        <b>{tested ? t("Right on {0} of {1} examples that it left out", right, tested) : t("Too few examples for a test")}</b>
        <small>{advice}</small>
      </div>
      {past.progress !== null && (
        <label>
          <small>{t("Working out the past")}</small>
          <progress value={past.progress} />
        </label>
      )}
      <Trouble text={past.problem} />
    </div>
  );
}

function Offers(sorting: Sorting) {
  const { box, sort } = sorting;
  const [wanted, setWanted] = useState<{ round: number; from?: string; to?: string }>({ round: 0 });
  const load = async () => ({ wanted, ...(await api("offer_state_pictures", { ...idsOf(box), ...wanted, limit: 10 })) });
  const { data, trouble } = useLoad(load, [wanted]);
  const times = data?.wanted === wanted ? data.items.map(({ at }) => at) : null;
  const around = async (values: Values) => {
    const at = fromInput(values.text("at"), Date.now());
    setWanted({ round: wanted.round + 1, from: iso(at - AROUND_MS), to: iso(at + AROUND_MS) });
    closeDialog();
  };
  const chooseTime = () =>
    openDialog(
      t("From a certain time"),
      <Form submit={t("Find pictures")} onSubmit={around}>
        <Field name="at" type="datetime-local" label={t("About when?")} initial={toInput(Date.now()).slice(0, 16)} required />
      </Form>,
    );
  const sortNow = (state: string) => attempt(() => sort(null, state).then(() => announce(t("Added as an example of “{0}”", state))));
  return (
    <section class="state-section" data-testid="state-offers">
      <div>
        <h2>{t("Which state does each picture show?")}</h2>
        <small>{t("Sort pictures of day and night. Skip those with somebody in front.")}</small>
      </div>
      <Trouble text={trouble} />
      {times ? <SortPictures {...sorting} times={times} /> : !trouble && <p class="state-wait">{t("Looking through the recordings…")}</p>}
      {times?.length === 0 && <p class="dim">{t("This time has no further pictures.")}</p>}
      <div class="bar">
        <IconButton icon={RefreshCw} label={t("Other pictures")} onClick={() => setWanted({ round: wanted.round + 1 })} showLabel />
        <IconButton icon={CalendarClock} label={t("From a certain time")} onClick={chooseTime} showLabel />
        <span class="spread" />
        <div class="bar" role="group" aria-label={t("Right now it is")}>
          <span class="dim">{t("Right now it is")}</span>
          {box.states.map(({ name }) => (
            <button key={name} onClick={sortNow(name)}>
              {name}
            </button>
          ))}
        </div>
      </div>
    </section>
  );
}
