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
import { CurrentPictureOut, Plan, SectionOut } from "../operations";
import { PlanChips } from "./PlanChips";
import { IncidentLines } from "../review/IncidentLines";
import { divideAnswer } from "./answerText";
import { useCameraName } from "../session";
import { AnswerState, isFromModel, isOpen } from "./conversation";
import { Evidence, Progress } from "./Steps";
import { ResultCard, Statements, divideResults } from "./Results";
import { language, t } from "../i18n";
import "./ask.css";

const MAX_BOLD = 200; // characters; more would fill the screen of a phone
const PICTURE_WIDTH = 960;

type Props = {
  answer: AnswerState;
  isEarlier?: boolean; // a later question has followed, so this one cannot be changed
  opensFirst?: boolean; // the first incident of a summary counts as opened
  stop: () => void;
  askPlan: (plan?: Plan) => void; // without a plan, the sentence is asked again
  askQuestion: (words: string) => void;
  showCard: (card: Card) => ComponentChildren;
};

export function AnswerView(given: Props) {
  const { answer, isEarlier, stop, askPlan, askQuestion } = given;
  const { steps, reply, plan, cards, trouble, isStopped } = answer;
  const { suggestions = [], unchecked = 0, missing_model: missing } = reply ?? {};
  const isBusy = isOpen(answer);
  const isOfModel = isFromModel(reply);
  const proposal = reply?.refused || isOfModel ? null : reply?.condition;
  const askAgain = () => askPlan(reply ? plan : answer.asked.plan);
  const { headline, doubt, details, sections = [] } = (reply && divideAnswer(reply)) ?? {};
  const [results, otherResults] = reply ? divideResults(reply) : [];
  const showResults = (shown = results) => shown?.map((each) => <ResultCard key={each.handle} result={each} reply={reply!} />);
  // There the further sentences are the answer, or say what to do.
  const isWhole =
    ["alert", "coverage", "cameras"].includes(plan?.intent ?? "") || (reply?.refused && !suggestions.length && !cards.length);
  const [isUnfolded, setUnfolded] = useState(false);
  const isFolded = isEarlier && !isUnfolded && !!(cards.length || sections.length || reply?.pictures?.length);
  return (
    <div class="answer-view">
      <section class="answer" data-testid={isEarlier ? "earlier-answer" : "answer"} aria-busy={isBusy}>
        {reply?.read_as && (
          <p class="dim" data-testid={isEarlier ? undefined : "read-as"}>
            {t("I read this as “{0}”", reply.read_as)}
          </p>
        )}
        <div aria-live="polite" lang={reply?.language}>
          {isStopped && <p class="dim">{t("Stopped.")}</p>}
          {headline && <p class={`lines ${reply?.headline && headline.length <= MAX_BOLD ? "headline" : ""}`}>{headline}</p>}
          {reply && <Statements reply={reply} />}
          {doubt && <p class="doubt">{doubt}</p>}
          {details && isWhole && <p class="lines">{details}</p>}
        </div>
        {showResults()}
        <Trouble text={trouble ?? ""} />
        {!isEarlier && (
          <>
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
            {isBusy && <Progress {...{ steps, stop }} />}
            {(trouble || isStopped) && <button onClick={askAgain}>{t("Try again")}</button>}
            {missing && <MissingModel name={missing} askAgain={askAgain} />}
            {unchecked > 0 && !isOfModel && (
              <button onClick={askAgain}>{t("Check more pictures ({0} left)", unchecked.toLocaleString(language))}</button>
            )}
          </>
        )}
        {proposal && <AlertMe class="main" label={t("Create alert")} start={{ alert: alertFor(proposal) }} />}
        {isFolded && <button onClick={() => setUnfolded(true)}>{t("Show the whole answer")}</button>}
        {!trouble && !isStopped && !isFolded && (
          <div class="folded">
            {details && !isWhole && (
              <details>
                <summary>{t("Details")}</summary>
                <p class="lines" lang={reply!.language}>
                  {details}
                </p>
              </details>
            )}
            <Evidence {...{ steps, reply }}>{showResults(otherResults)}</Evidence>
          </div>
        )}
      </section>
      {!isFolded && !isOfModel && <CitedFootage {...given} {...{ sections }} isPreview={!!proposal} />}
    </div>
  );
}

function CitedFootage({ answer: { reply, cards }, showCard, sections, isPreview, opensFirst }: Props & { sections: SectionOut[]; isPreview: boolean }) {
  const wall = (shown: Card[]) => !!shown.length && <div class="event-cards">{shown.map(showCard)}</div>;
  return (
    <>
      {!!reply?.pictures?.length && (
        <div class="current-pictures">
          {reply.pictures.map((picture) => (
            <CurrentPicture key={picture.camera} {...picture} />
          ))}
        </div>
      )}
      {sections.map(({ kind, text, event_ids: ids, lines = [] }, at) => (
        <section key={kind} data-testid="summary-section" data-kind={kind}>
          {text && <p lang={reply!.language}>{text}</p>}
          <IncidentLines {...{ lines }} lang={reply!.language} opensFirst={opensFirst && !at} />
          {!lines.length && wall([...new Set(ids)].flatMap((id) => cards.filter((card) => card.id === id)))}
        </section>
      ))}
      {isPreview && !!cards.length && <h2>{t("What it would have found yesterday")}</h2>}
      {!sections.length && wall(cards)}
    </>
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
