// Questions with their answers. The tab keeps them, so that going back asks no language model again.
import { ask, event } from "../api";
import { Card, card } from "../events/EventCard";
import { SearchInput } from "../events/SearchField";
import { AskOut, Plan, SessionOut, StepOut } from "../operations";
import { chosenRegion } from "../regions/chosenRegion";
import { lastVisit } from "./lastVisit";
import { newId } from "../ui/Form";
import { noteSilent } from "../regions/silentRegions";
import { t } from "../i18n";

const KEY = "conversations";
const MAX_CONVERSATIONS = 5;
const MAX_ANSWERS = 20;

export type AnswerState = {
  asked: Pick<SearchInput, "words" | "plan" | "previous">;
  steps: StepOut[];
  cards: Card[]; // the cited events, as far as they are still stored
  reply?: AskOut;
  plan?: Plan; // for the chips; it stays while a change is answered, and after its refusal
  trouble?: string;
  isStopped?: boolean;
};

export const isOpen = ({ reply, trouble, isStopped }: AnswerState): boolean => !reply && !trouble && !isStopped;

/** A language model has answered. Its plan is only for follow-ups. */
export const isFromModel = (reply?: AskOut): boolean => !!(reply?.results?.length || reply?.statements?.length);

const isFreeToRepeat = ({ steps, isStopped }: AnswerState): boolean => !isStopped && steps.every(({ did }) => did !== "model");

async function loadCards(reply: AskOut): Promise<Card[]> {
  const found = await Promise.allSettled(isFromModel(reply) ? [] : reply.citations.map(({ event_id }) => event(event_id)));
  return found.flatMap((each) => (each.status === "fulfilled" ? [card(each.value.id, each.value)] : []));
}

const ownerOf = ({ tenant, user, role }: SessionOut): string => [tenant, user, role, chosenRegion()].join(" ");

export class Conversation {
  id = newId();
  answers: AnswerState[] = [];
  onChange = () => {};
  readonly owner: string;
  private running?: AbortController;

  constructor(private readonly session: SessionOut) {
    this.owner = ownerOf(session);
  }

  ask({ words, plan, previous, replaces }: SearchInput): void {
    this.stop();
    const replaced = replaces ? this.answers.at(-1) : undefined;
    const earlier = this.answers.slice(-MAX_ANSWERS, replaced && -1);
    const last = earlier.filter(({ reply }) => reply).at(-1);
    previous ??= replaced?.asked.previous ?? last?.reply!.plan ?? earlier.at(-1)?.asked.previous;
    const asked = { words: words.trim(), plan, previous };
    this.answers = [...earlier, { asked, steps: [], cards: [], plan: plan && replaced?.plan }];
    this.update({});
    const { signal } = (this.running = new AbortController());
    const update = (change: Partial<AnswerState>) => signal.aborted || this.update(change);
    // The step `read` has the plan long before pictures are checked.
    const addStep = (step: StepOut) =>
      update({
        steps: [...this.answers.at(-1)!.steps, step],
        ...(step.did === "read" && "intent" in step.given && { plan: step.given as Plan }),
        ...(step.did === "tool" && { plan: undefined }),
      });
    const question = plan ? { plan } : { question: asked.words, previous };
    ask({ ...question, history: last?.reply!.history, last_visit: lastVisit(this.session) }, addStep, signal)
      .then(async (reply) => {
        noteSilent(reply.silent_regions ?? [], "/v1/ask"); // the headers of a stream come too early
        const cards = await loadCards(reply);
        update({ reply, cards, plan: isFromModel(reply) ? undefined : (reply.plan ?? plan ?? this.answers.at(-1)!.plan) });
      })
      .catch((error: Error) => update({ trouble: error.message }));
  }

  /** The server ends a question whose request is closed. */
  stop(): void {
    if (!this.running || !isOpen(this.answers.at(-1)!)) return;
    this.running.abort();
    this.update({ isStopped: true });
  }

  /** Brings the last answer up to date, if no model is needed for that. */
  resume(): void {
    const last = this.answers.at(-1)!;
    if (this.running && isOpen(last)) return;
    if (isFreeToRepeat(last)) this.ask({ ...last.asked, asked: true, replaces: true });
    else if (isOpen(last)) this.update({ trouble: t("the answer was cut off; ask again") });
  }

  private update(change: Partial<AnswerState>): void {
    this.answers = [...this.answers.slice(0, -1), { ...this.answers.at(-1)!, ...change }];
    this.onChange();
    if (kept?.includes(this)) save();
  }
}

let kept: Conversation[] | undefined;

function save(): void {
  try {
    sessionStorage.setItem(KEY, JSON.stringify(kept, (name, value) => (["session", "running"].includes(name) ? undefined : value)));
  } catch {
    sessionStorage.removeItem(KEY); // it is full
  }
}

/** Those of this user and region, the newest first. */
export function listConversations(session: SessionOut): Conversation[] {
  kept ??= JSON.parse(sessionStorage.getItem(KEY) ?? "[]").map((each: object) => Object.assign(new Conversation(session), each));
  return kept!.filter(({ owner }) => owner === ownerOf(session));
}

export function beginConversation(session: SessionOut): Conversation {
  listConversations(session);
  kept!.forEach((each) => each.stop());
  kept = [new Conversation(session), ...kept!].slice(0, MAX_CONVERSATIONS);
  return kept[0]!;
}

export function forgetConversations(): void {
  kept?.forEach((each) => each.stop());
  kept = [];
  sessionStorage.removeItem(KEY);
}
