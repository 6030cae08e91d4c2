// The sentence that fills the form of an alert. The server reads it.
import { useEffect, useState } from "preact/hooks";
import { ArrowRight } from "lucide-preact";
import { api } from "../api";
import { Condition } from "../operations";
import { Draft } from "./partFields";
import { Field, Trouble } from "../ui/Form";
import { cameraZone } from "../format";
import { language, t } from "../i18n";

/** The start of an alert for the condition of a sentence. It follows a later change of the cameras' time zone. */
export const alertFor = (condition: Condition): Draft => ({
  ...condition,
  timezone: condition.timezone === cameraZone() ? "" : condition.timezone,
  trigger: condition.problems?.length ? "health" : "event",
});

/** A sentence replaces the whole condition. One that is refused changes nothing, and `read` gives the reason. */
export function useSentenceReader(initial = "", take: (alert: Draft) => void) {
  const [text, setText] = useState(initial);
  const [result, setResult] = useState<{ text?: string; note?: string; refusal?: string }>({});
  const read = async (): Promise<string | undefined> => {
    if (!text.trim()) return;
    setResult({ note: t("One moment…") });
    try {
      const { condition, name, note } = await api("read_condition", { text, language });
      take({ ...alertFor(condition), name });
      setResult({ text, note });
    } catch (error) {
      setResult({ text, refusal: (error as Error).message });
      return (error as Error).message;
    }
  };
  useEffect(() => void read(), []);
  return { ...result, initial, setText, read, isUnread: !!text.trim() && text !== result.text };
}

export function SentenceForm({ initial, setText, read, note, refusal = "" }: ReturnType<typeof useSentenceReader>) {
  const submit = (event: Event) => {
    event.preventDefault();
    void read();
  };
  return (
    <form class="sentence-form" onSubmit={submit}>
      <Field name="text" label={t("Tell me when …")} placeholder={t("someone is at the door")} initial={initial} onValue={setText} />
      <button class="icon" aria-label={t("Fill the form")} title={t("Fill the form")}>
        <ArrowRight aria-hidden="true" />
      </button>
      <Trouble text={refusal} />
      <small role="status">{note}</small>
    </form>
  );
}
