// An answer as it is made: its plan, its text, what can be done next, and the pictures behind it.
import { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { snapshotUrl } from "../api";
import { AlertMe } from "../alerts/openAlert";
import { alertFor } from "../alerts/SentenceForm";
import { Card } from "../events/EventCard";
import { Trouble } from "../ui/Form";
import { formatWhen } from "../format";
import { MissingModel } from "./MissingModel";
import { AskOut, CurrentPictureOut, Plan, StepOut } from "../operations";
import { PlanChips } from "./PlanChips";
import { Story } from "../review/Story";
import { divideAnswer } from "./answerText";
import { useCameraName } from "../session";
import { AnswerState } from "./useAnswer";
import { language, t } from "../i18n";
import "./ask.css";

const PICTURE_WIDTH = 960;

type Props = {
  answer: AnswerState;
  askPlan: (plan?: Plan) => void; // without a plan, the sentence is asked again
  askQuestion: (words: string) => void;
  showCard: (card: Card, place: string) => ComponentChildren;
};

export function AnswerView({ answer: { steps, reply, plan, cards, trouble }, askPlan, askQuestion, showCard }: Props) {
  const { suggestions = [], pictures = [], unchecked = 0, missing_model: missing } = reply ?? {};
  const isBusy = !reply && !trouble;
  const proposal = reply?.refused ? null : reply?.condition;
  const askAgain = () => askPlan(plan);
  const { headline, doubt, details, sections = [] } = (reply && divideAnswer(reply)) ?? {};
  // There the further sentences are the answer, or say what to do.
  const isWhole =
    ["alert", "coverage", "cameras"].includes(plan?.intent ?? "") || (reply?.refused && !suggestions.length && !cards.length);
  const wall = (shown: Card[], place: string) =>
    !!shown.length && <div class="event-cards">{shown.map((card) => showCard(card, place))}</div>;
  return (
    <div class="answer-view">
      <section class="answer" data-testid="answer" aria-busy={isBusy}>
        {reply?.read_as && (
          <p class="dim" data-testid="read-as">
            {t("I read this as “{0}”", reply.read_as)}
          </p>
        )}
        <div aria-live="polite" lang={reply?.language}>
          {isBusy && <p>{isReading(steps) ? t("The language model is reading your question…") : t("Looking…")}</p>}
          {headline && <p class={`lines ${reply?.headline ? "headline" : ""}`}>{headline}</p>}
          {doubt && <p class="doubt">{doubt}</p>}
          {details && isWhole && <p class="lines">{details}</p>}
        </div>
        {!!suggestions.length && (
          <div class="bar suggestions" role="group" aria-label={t("Ask instead")}>
            {suggestions.map(({ label, question }) => (
              <button key={question} title={question} onClick={() => askQuestion(question)}>
                {label}
              </button>
            ))}
          </div>
        )}
        {plan && !proposal && <PlanChips {...{ plan, askPlan }} words={reply?.plan_words} />}
        {isBusy && <PictureProgress steps={steps} />}
        <Trouble text={trouble ?? ""} />
        {trouble && <button onClick={askAgain}>{t("Try again")}</button>}
        {missing && <MissingModel name={missing} askAgain={askAgain} />}
        {unchecked > 0 && (
          <button onClick={askAgain}>{t("Check more pictures ({0} left)", unchecked.toLocaleString(language))}</button>
        )}
        {proposal && <AlertMe class="main" label={t("Create alert")} start={{ alert: alertFor(proposal) }} />}
        <div class="folded">
          {details && !isWhole && (
            <details>
              <summary>{t("Details")}</summary>
              <p class="lines" lang={reply!.language}>
                {details}
              </p>
            </details>
          )}
          {!trouble && <Evidence {...{ steps, reply }} />}
        </div>
      </section>
      {!!pictures.length && (
        <div class="current-pictures">
          {pictures.map((picture) => (
            <CurrentPicture key={picture.camera} {...picture} />
          ))}
        </div>
      )}
      {sections.map(({ kind, text, event_ids: ids, stories = [] }) => (
        <section key={kind} data-testid="summary-section" data-kind={kind}>
          {text && <p lang={reply!.language}>{text}</p>}
          {stories.map((clauses, at) => (
            <Story key={at} clauses={clauses} lang={reply!.language} />
          ))}
          {wall([...new Set(ids)].flatMap((id) => cards.filter((card) => card.id === id)), kind)}
        </section>
      ))}
      {proposal && !!cards.length && <h2>{t("What it would have found yesterday")}</h2>}
      {!sections.length && wall(cards, "cited")}
    </div>
  );
}

/** After the step with the plan, a step `model` is about the vision model. */
const isReading = (steps: StepOut[]): boolean => steps.at(-1)?.did === "model" && steps.every(({ given }) => !("intent" in given));

const isPictureCheck = (step?: StepOut): boolean => step?.did === "look" && "total" in step.given;

function PictureProgress({ steps }: { steps: StepOut[] }) {
  const { checked, total, found } = steps.filter(isPictureCheck).at(-1)?.given ?? {};
  if (!total) return null;
  return (
    <label class="bar">
      <progress max={Number(total)} value={Number(checked)} />
      {t("Pictures checked: {0} of {1}. Matches: {2}.", checked, total, found)}
    </label>
  );
}

function Evidence({ steps, reply }: { steps: StepOut[]; reply?: AskOut }) {
  const shown = steps.filter((step, at) => !(isPictureCheck(step) && isPictureCheck(steps[at + 1])));
  return (
    <details>
      <summary>
        {t("How this was found")}
        {reply && reply.answered_by !== "built-in" && t("; answered by {0}", reply.answered_by)}
      </summary>
      {reply && <p lang={reply.language}>{reply.coverage}</p>}
      <ol lang="en">
        {shown.map(({ did, came }, at) => (
          <li key={at}>
            {did.replaceAll("_", " ")}: {came}
          </li>
        ))}
      </ol>
    </details>
  );
}

function CurrentPicture({ camera, at }: CurrentPictureOut) {
  const name = useCameraName()(camera);
  const [isMissing, setMissing] = useState(false);
  const [shownAt] = useState(Date.now);
  // Browsers reuse a picture that the page has had under the same address.
  const url = `${snapshotUrl(camera, at ? Date.parse(at) : null, PICTURE_WIDTH)}&again=${shownAt}`;
  return (
    <a class="card" href={`#/camera/${camera}`} data-testid="current-picture">
      <div class="picture">
        {isMissing ? <span class="veil">{t("No picture")}</span> : <img src={url} alt="" loading="lazy" onError={() => setMissing(true)} />}
      </div>
      <footer>
        <b>{name}</b>
        <small>{at ? formatWhen(Date.parse(at)) : t("The newest picture")}</small>
      </footer>
    </a>
  );
}
