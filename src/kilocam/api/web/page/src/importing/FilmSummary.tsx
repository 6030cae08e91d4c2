// Below the player: what happened in an imported film, and questions about it.
import { ArrowRight } from "lucide-preact";
import { useLayoutEffect, useMemo, useState } from "preact/hooks";
import { iso } from "../api";
import { AnswerView } from "../ask/AnswerView";
import { useAnswer } from "../ask/useAnswer";
import { Card, EventCard } from "../events/EventCard";
import { SearchInput } from "../events/SearchField";
import { t } from "../i18n";
import { Plan } from "../operations";
import { Period } from "../player/address";
import { Player } from "../player/usePlayer";
import { linkToReview } from "../review/filters";
import { ShiftButton } from "./ShiftDialog";

const WITHOUT_TIME: Plan["intent"][] = ["alert", "cameras", "event", "similar"];

/** The plan with the film's camera and time, where the question has named none. "Now" means the film too. */
function aboutFilm(plan: Plan, { cameras, from, to }: Plan): Plan | undefined {
  const hasPlace = plan.cameras?.length || plan.groups?.length;
  const hasTime = plan.from && !plan.options?.includes("now");
  if ((hasPlace && hasTime) || WITHOUT_TIME.includes(plan.intent)) return undefined;
  const options = plan.options?.filter((each) => each !== "now" && each !== "present");
  const intent = plan.intent !== "look now" ? plan.intent : plan.words?.length || plan.classes?.length ? "any" : "summary";
  return { ...plan, ...(!hasPlace && { cameras }), ...(!hasTime && { from, to, options, intent }) };
}

export function FilmSummary({ player: { id, jumps }, film }: { player: Player; film: Period }) {
  const summary: Plan = { intent: "summary", cameras: [id], from: iso(film.from), to: iso(film.to) };
  const inputOf = (words: string): SearchInput => ({ words, asked: true, plan: words ? undefined : summary });
  const [wanted, want] = useState(inputOf(""));
  const [typed, setTyped] = useState("");
  const { answer, stop } = useAnswer(wanted, false);
  useLayoutEffect(() => {
    const plan = !wanted.plan && answer.plan && !answer.reply?.refused && aboutFilm(answer.plan, summary);
    if (plan) want({ ...wanted, plan, replaces: true });
  }, [answer.plan]);
  const ask = (words: string) => {
    setTyped(words);
    want(inputOf(words.trim()));
  };
  const play = (event: string, at: string) => {
    jumps.show({ id: event, at });
    document.querySelector(".player-stage")!.scrollIntoView({ block: "center" });
  };
  /** A link to a moment of this camera plays here, so that the answer stays. */
  const followLink = (click: MouseEvent) => {
    const [path, query] = (click.target as Element).closest("a")?.hash.split("?") ?? [];
    const { event, at } = Object.fromEntries(new URLSearchParams(query));
    if (path !== `#/camera/${id}` || !event || !at || click.ctrlKey || click.metaKey) return;
    click.preventDefault();
    play(event, at);
  };
  const showCard = (card: Card) => <EventCard key={card.id} event={card} />;
  // The player's clock draws the page five times a second. Its own list has the events of the summary.
  const answerView = useMemo(
    () => (
      <AnswerView
        answer={wanted.words ? answer : { ...answer, plan: undefined, cards: [] }}
        askPlan={(plan) => want({ ...(plan ? { ...wanted, plan } : inputOf(wanted.words)), replaces: true })}
        opensFirst
        {...{ askQuestion: ask, showCard, stop }}
      />
    ),
    [answer],
  );
  return (
    <section class="film-summary" aria-label={t("Summary")} data-testid="film-summary" onClick={followLink}>
      <div class="panel-title">
        <h2>{wanted.words ? t("Answer") : t("Summary")}</h2>
        <form
          onSubmit={(event) => {
            event.preventDefault();
            ask(typed);
          }}
        >
          <input
            aria-label={t("Ask about this video")}
            placeholder={t("Ask about this video")}
            dir="auto"
            maxLength={500}
            value={typed}
            onInput={(event) => setTyped(event.currentTarget.value)}
          />
          <button class="icon" disabled={!typed.trim()} aria-label={t("Ask")} title={t("Ask")}>
            <ArrowRight aria-hidden="true" />
          </button>
        </form>
        {wanted.words && <button onClick={() => ask("")}>{t("Summary")}</button>}
        <a class="button chip" href={linkToReview(id, film.to)}>
          {t("Incidents")}
        </a>
        <ShiftButton id={id} film={film} />
      </div>
      {answerView}
    </section>
  );
}
