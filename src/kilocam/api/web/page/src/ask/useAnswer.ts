// Asks the server, and remembers the plan for the next question.
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { ask, event } from "../api";
import { Card, card } from "../events/EventCard";
import { SearchInput } from "../events/SearchField";
import { AskOut, Plan, StepOut } from "../operations";
import { lastVisit } from "./lastVisit";
import { noteSilent } from "../regions/silentRegions";
import { setQuery } from "../route";
import { useShared } from "../session";

export type AnswerState = {
  steps: StepOut[];
  cards: Card[]; // the cited events, as far as they are still stored
  reply?: AskOut;
  plan?: Plan; // it stays while a change is answered, and after its refusal
  trouble?: string;
};
const NO_ANSWER: AnswerState = { steps: [], cards: [] };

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

async function loadCards({ citations }: AskOut): Promise<Card[]> {
  const found = await Promise.allSettled(citations.map(({ event_id }) => event(event_id)));
  return found.flatMap((each) => (each.status === "fulfilled" ? [card(each.value.id, each.value)] : []));
}

export function useAnswer(wanted: SearchInput, isInAddress = true): AnswerState {
  const { session } = useShared();
  const [state, setState] = useState(NO_ANSWER);
  const lastPlan = useRef<Plan>();
  useLayoutEffect(() => {
    const { words, asked, plan, previous = lastPlan.current } = wanted;
    setState((before) => ({ ...NO_ANSWER, plan: plan && before.plan }));
    if (!asked) return;
    if (!plan && isInAddress) setQuery({ previous: encodePlan(previous) });
    const controller = new AbortController();
    const { signal } = controller;
    const update = (change: (before: AnswerState) => Partial<AnswerState>) =>
      signal.aborted || setState((before) => ({ ...before, ...change(before) }));
    // The step `read` has the plan long before pictures are checked.
    const addStep = (step: StepOut) =>
      update(({ steps }) => ({
        steps: [...steps, step],
        ...(step.did === "read" && "intent" in step.given && { plan: step.given as Plan }),
      }));
    const question = plan ? { plan } : { question: words.trim(), previous };
    ask({ ...question, last_visit: lastVisit(session) }, addStep, signal)
      .then(async (reply) => {
        lastPlan.current = reply.plan ?? previous;
        noteSilent(reply.silent_regions ?? [], "/v1/ask"); // the headers of a stream come too early
        const cards = await loadCards(reply);
        update((before) => ({ reply, cards, plan: reply.plan ?? plan ?? before.plan }));
      })
      .catch((error: Error) => update(() => ({ trouble: error.message })));
    return () => controller.abort();
  }, [wanted]);
  return state;
}
