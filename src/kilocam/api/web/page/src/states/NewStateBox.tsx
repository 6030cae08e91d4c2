// Draws a state box on a camera's picture, and names it and its states.
import { ChevronLeft } from "lucide-preact";
import { useRef, useState } from "preact/hooks";
import { Box, api, snapshotUrl } from "../api";
import { t } from "../i18n";
import { BoxFrame } from "../player/stage/AreaBox";
import { operates, useShared } from "../session";
import { Field, Form, Trouble, Values, cameraOptions } from "../ui/Form";
import { IconButton } from "../ui/IconButton";

const splitNames = (text: string): string[] =>
  text
    .split(/[,;/，、]/)
    .map((each) => each.trim())
    .filter(Boolean);

export function NewStateBox({ initial }: { initial: string | null }) {
  const { session, cameras } = useShared();
  const own = cameras.filter(({ id }) => operates(session, id));
  const [chosen, setChosen] = useState(initial);
  const [box, setBox] = useState<Box | null>(null);
  const page = useRef<HTMLDivElement>(null);
  const id = (own.find((each) => each.id === chosen) ?? own[0])?.id;
  if (!id) return <Trouble text={t("This needs a camera for which you are an operator.")} />;
  const choose = (camera: string) => {
    setChosen(camera);
    setBox(null);
  };
  const drawn = (next: Box) => {
    setBox(next);
    page.current!.querySelector<HTMLElement>("[name=name]")!.focus({ preventScroll: true });
  };
  const save = async (values: Values) => {
    if (!box) throw new Error(t("Drag a box on the picture first."));
    const states = splitNames(values.text("states")).map((name, n) => ({ name, words: values.text(`words-${n}`) }));
    const made = await api("add_state_box", { id, name: values.text("name"), box, states });
    location.replace(`#/states/${made.id}`);
  };
  return (
    <div class="column states-page" ref={page}>
      <div class="bar">
        <IconButton icon={ChevronLeft} label={t("All states")} href="#/states" />
        <h1>{t("Teach a state")}</h1>
      </div>
      <p class="dim">{t("Drag a box closely around the gate, door or bay.")}</p>
      <div class="new-state">
        <Drawing key={id} {...{ id, box, drawn }} />
        <Form submit={t("Find pictures")} onSubmit={save}>
          {own.length > 1 && <Field name="id" label={t("Camera")} options={cameraOptions(own)} initial={id} onValue={choose} />}
          <Field name="name" label={t("Name")} hint={t("As you would ask for it: gate, garage door, bay 3")} autocomplete="off" required />
          <StateFields />
        </Form>
      </div>
    </div>
  );
}

function Drawing({ id, box, drawn }: { id: string; box: Box | null; drawn: (box: Box) => void }) {
  const [hasFailed, setFailed] = useState(false);
  const label = t("Box. The arrow keys move it, with shift they change its size. Enter confirms.");
  return (
    <div class="picture">
      {hasFailed ? (
        <span class="veil">{t("This camera has no picture now. Try again when it is recorded.")}</span>
      ) : (
        <>
          <img src={snapshotUrl(id, null, 1280)} alt="" onError={() => setFailed(true)} />
          <BoxFrame area={box} isDrawing label={label} finish={drawn} />
        </>
      )}
    </div>
  );
}

function StateFields() {
  const presets = [t("open, closed"), t("free, occupied"), t("on, off")];
  const [text, setText] = useState(presets[0]!);
  const [round, setRound] = useState(0);
  const take = (preset: string) => {
    setText(preset);
    setRound(round + 1);
  };
  return (
    <>
      <Field key={round} name="states" label={t("States")} initial={text} onValue={setText} hint={t("Choose below, or write your own.")} required />
      <div class="bar">
        {presets.map((each) => (
          <button key={each} type="button" class="chip" aria-pressed={each === text} onClick={() => take(each)}>
            {each}
          </button>
        ))}
      </div>
      <details>
        <summary>{t("Describe the states (optional)")}</summary>
        <small>{t("Name what the box then shows, such as “a parked car” and “an empty parking space”.")}</small>
        {splitNames(text).map((name, n) => (
          <Field key={n} name={`words-${n}`} label={name} />
        ))}
      </details>
    </>
  );
}
