// Asks the server, as part of a conversation.
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { AnswerState, Conversation, beginConversation, listConversations } from "./conversation";
import { SearchInput } from "../events/SearchField";
import { Plan } from "../operations";
import { setQuery } from "../route";
import { useShared } from "../session";

const NO_ANSWER: AnswerState = { asked: { words: "" }, steps: [], cards: [] };

/** A plan for the address, without its empty parts. */
export const encodePlan = (plan?: Plan): string =>
  JSON.stringify(plan, (_, value) => (value === null || value?.length === 0 ? undefined : value)) ?? "";

/** The server checks its fields. */
export function decodePlan(text: string | null): Plan | undefined {
  try {
    return JSON.parse(text ?? "") || undefined;
  } catch {
    return undefined;
  }
}

/** A conversation in the address outlasts its view. Another one ends with it. */
export function useAnswer(wanted: SearchInput, isInAddress = true) {
  const { session } = useShared();
  const current = useRef<Conversation | undefined>(undefined);
  const [answers, setAnswers] = useState<AnswerState[]>([]);
  useLayoutEffect(() => {
    const { conversation: id, words, asked } = wanted;
    if (id !== undefined)
      current.current = listConversations(session).find(
        (each) => each.id === id && each.answers.some((answer) => answer.asked.words === words.trim()),
      );
    if (!asked) return setAnswers([]);
    const isResumed = id !== undefined && !!current.current;
    const conversation = (current.current ??= isInAddress ? beginConversation(session) : new Conversation(session));
    conversation.onChange = () => setAnswers(conversation.answers);
    if (isResumed) conversation.resume();
    else conversation.ask(wanted);
    conversation.onChange();
    const { plan, previous } = conversation.answers.at(-1)!.asked;
    if (isInAddress) setQuery({ previous: plan ? "" : encodePlan(previous), conversation: conversation.id });
    return () => {
      conversation.onChange = () => {};
      if (!isInAddress) conversation.stop();
    };
  }, [wanted]);
  return { answer: answers.at(-1) ?? NO_ANSWER, earlier: answers.slice(0, -1), stop: () => current.current?.stop() };
}
