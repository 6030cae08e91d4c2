// States: all taught boxes with their history, a new box, or one box with its examples.
import { ChevronLeft, DoorOpen, History, Plus, Trash2 } from "lucide-preact";
import { useState } from "preact/hooks";
import { api, iso } from "../api";
import { DayChoice, isDay } from "../charts/DayChoice";
import { formatDay } from "../format";
import { t } from "../i18n";
import { StateBoxOut } from "../operations";
import { setQuery } from "../route";
import { operates, useShared } from "../session";
import { announce, openDialog } from "../ui/Dialog";
import { EmptyState } from "../ui/EmptyState";
import { Field, Form, Trouble, Values } from "../ui/Form";
import { IconButton } from "../ui/IconButton";
import { Menu } from "../ui/Menu";
import { useLoad } from "../ui/useLoad";
import { NewStateBox } from "./NewStateBox";
import { StateCard } from "./StateCard";
import { idsOf } from "./stateText";
import { Teaching } from "./Teaching";
import "./states.css";

const RENEW_MS = 3000;
const PAGE = 12;

export function StatesPage({ id, query }: { id: string; query: URLSearchParams }) {
  return id === "new" ? <NewStateBox initial={query.get("camera")} /> : <Boxes {...{ id, query }} />;
}

function Boxes({ id, query }: { id: string; query: URLSearchParams }) {
  const { session } = useShared();
  const { data, trouble, reload } = useLoad(() => api("list_state_boxes", {}), [], RENEW_MS);
  const [chosen, setChosen] = useState(query.get("day") ?? "");
  const [pastRound, setPastRound] = useState(0);
  const day = isDay(chosen) ? chosen : formatDay(Date.now());
  const choose = (next: string) => {
    setChosen(next);
    setQuery({ day: next });
  };
  const box = data?.items.find((each) => each.id === id);
  return (
    <div class="column states-page">
      <h1 class={box || (id && !data) ? "visually-hidden" : undefined}>{t("States")}</h1>
      <Trouble text={trouble || (id && data && !box ? t("This state box was not found. It may have been removed.") : "")} />
      {box ? (
        <>
          <div class="bar">
            <IconButton icon={ChevronLeft} label={t("All states")} href="#/states" showLabel />
            <span class="spread" />
            {box.is_taught && <DayChoice {...{ day, choose }} />}
          </div>
          <StateCard {...{ box, day, pastRound }} isOpen>
            {operates(session, box.camera) && <BoxMenu box={box} />}
          </StateCard>
          {operates(session, box.camera) && <Teaching box={box} onChange={reload} onPast={() => setPastRound((was) => was + 1)} />}
        </>
      ) : data ? (
        <BoxList boxes={data.items} {...{ day, choose }} />
      ) : (
        !trouble && <p class="note">{t("Loading…")}</p>
      )}
    </div>
  );
}

function BoxList({ boxes, day, choose }: { boxes: StateBoxOut[]; day: string; choose: (day: string) => void }) {
  const { session, cameras } = useShared();
  const [count, setCount] = useState(PAGE);
  const teach = cameras.some(({ id }) => operates(session, id)) && (
    <IconButton icon={Plus} class="main" label={t("Teach a state")} href="#/states/new" showLabel />
  );
  if (!boxes.length)
    return (
      <EmptyState icon={DoorOpen} title={t("Is the gate open? Is the bay free?")}>
        <p>{t("Draw a box and sort a few pictures. Kilocam then knows its state, keeps a history and can alert you.")}</p>
        {teach || <p>{t("This needs a camera for which you are an operator.")}</p>}
      </EmptyState>
    );
  return (
    <>
      <div class="bar">
        <DayChoice {...{ day, choose }} />
        {teach}
      </div>
      {boxes.slice(0, count).map((box) => (
        <StateCard key={box.id} {...{ box, day }} />
      ))}
      {boxes.length > count && <button onClick={() => setCount(count + PAGE)}>{t("Show more")}</button>}
    </>
  );
}

function BoxMenu({ box }: { box: StateBoxOut }) {
  const evaluate = async (values: Values) => {
    const now = Date.now();
    const from = iso(now - Number(values.text("days")) * 86_400_000);
    await api("evaluate_state_box", { ...idsOf(box), from, to: iso(now) });
    announce(t("Working out the past"));
  };
  const remove = async () => {
    await api("remove_state_box", idsOf(box));
    location.hash = "#/states";
  };
  const past = (
    <Form submit={t("Work out the past")} onSubmit={evaluate}>
      <Field name="days" label={t("Number of days")} type="number" initial="7" min={1} max={31} required />
    </Form>
  );
  const removal = (
    <Form submit={t("Remove")} onSubmit={remove}>
      <p>{t("This deletes the box and its examples, so its alerts stay silent. Its events are kept.")}</p>
    </Form>
  );
  return (
    <Menu label={t("More")}>
      <IconButton icon={History} label={t("Work out the past")} disabled={!box.is_taught} showLabel onClick={() => openDialog(box.name, past)} />
      <IconButton icon={Trash2} label={t("Remove")} showLabel onClick={() => openDialog(box.name, removal)} />
    </Menu>
  );
}
