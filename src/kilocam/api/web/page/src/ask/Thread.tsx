// A conversation: each question above its answer, and the field for the next one.
import { ArrowUp, SquarePen } from "lucide-preact";
import { ComponentProps } from "preact";
import { useRef, useState } from "preact/hooks";
import { AnswerState } from "./conversation";
import { AnswerView } from "./AnswerView";
import { IconButton } from "../ui/IconButton";
import { t } from "../i18n";

export function Thread({ earlier, answer, ...given }: { earlier: AnswerState[] } & ComponentProps<typeof AnswerView>) {
  return (
    <div class="thread">
      {[...earlier, answer].map((each, at) => (
        <article key={at} class="turn" data-testid="turn">
          <h2 class="question" dir="auto">
            {each.asked.words}
          </h2>
          <AnswerView
            {...given}
            answer={each}
            isEarlier={each !== answer}
          />
        </article>
      ))}
    </div>
  );
}

type Given = { isBusy: boolean; askQuestion: (words: string) => void; startAnew: () => void };

export function FollowUpField({ isBusy, askQuestion, startAnew }: Given) {
  const [words, setWords] = useState("");
  const input = useRef<HTMLInputElement>(null);
  const send = (event: Event) => {
    event.preventDefault();
    askQuestion(words);
    setWords("");
    // A phone's keyboard would cover the answer.
    if (matchMedia("(pointer: coarse)").matches) input.current!.blur();
    else input.current!.focus();
  };
  return (
    <div class="follow-up">
      <form onSubmit={send}>
        <input
          ref={input}
          dir="auto"
          maxLength={500}
          enterKeyHint="send"
          aria-label={t("Follow-up question")}
          placeholder={t("Ask a follow-up question")}
          value={words}
          onInput={(event) => setWords(event.currentTarget.value)}
        />
        <button class="icon main" disabled={isBusy || !words.trim()} aria-label={t("Send")} title={t("Send")}>
          <ArrowUp aria-hidden="true" />
        </button>
      </form>
      <IconButton icon={SquarePen} label={t("New conversation")} onClick={startAnew} showLabel />
    </div>
  );
}
