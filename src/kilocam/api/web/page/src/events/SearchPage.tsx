// Search: what words find, what an answer cites, or what looks like an event or a picture.
import { ArrowLeft, Layers, Route, SearchX } from "lucide-preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { api } from "../api";
import { AlertMe } from "../alerts/openAlert";
import { AnalysisWarning } from "./AnalysisStatus";
import { AskedEvent } from "./AskedEvent";
import { Card, EventCard, eventIds } from "./EventCard";
import { ClosestEvents, ModelHint, UncheckedEvents } from "./PictureMatches";
import { EMPTY_INPUT, SearchInput } from "./SearchField";
import { FollowUpField, Thread } from "../ask/Thread";
import { EmptyState } from "../ui/EmptyState";
import { IconButton } from "../ui/IconButton";
import { KindFilters, NO_KIND } from "./KindFilters";
import { MenuItem } from "../ui/Menu";
import { SearchExamples } from "./SearchExamples";
import { SearchFilters } from "./SearchFilters";
import { Thumbnail } from "./ImageSearch";
import { Trouble } from "../ui/Form";
import { isOpen } from "../ask/conversation";
import { linkToEvent } from "../player/address";
import { restoreScroll, setQuery } from "../route";
import { useAnswer } from "../ask/useAnswer";
import { useLoad } from "../ui/useLoad";
import { useResults } from "./useResults";
import { useReviewed } from "./useReviewed";
import { useSilentRegions } from "../regions/silentRegions";
import { t } from "../i18n";
import "./search.css";

/** What the address holds beside the words. `open` is the best event of an incident that is shown whole. */
const NO_CHOICE = { like: "", class: "", camera: "", open: "", ...NO_KIND };
type Choice = typeof NO_CHOICE;

/** A new address brings its choices, and new words end them. */
function useChoice(query: URLSearchParams, wanted: SearchInput): [Choice, (change: Partial<Choice>) => void] {
  const read = () =>
    Object.fromEntries(Object.keys(NO_CHOICE).map((name) => [name, query.get(name) ?? ""])) as Choice;
  const [choice, setChoice] = useState(read);
  const lastQuery = useRef<URLSearchParams | undefined>(undefined);
  const choose = (change: Partial<Choice>) => {
    setChoice({ ...choice, ...change });
    setQuery(change);
  };
  useLayoutEffect(() => {
    if (query === lastQuery.current) choose(NO_CHOICE);
    else setChoice(read());
    lastQuery.current = query;
  }, [query, wanted]);
  return [choice, choose];
}

type Given = { query: URLSearchParams; wanted: SearchInput; want: (wanted: SearchInput) => void };

export function SearchPage({ query, wanted, want }: Given) {
  const [choice, choose] = useChoice(query, wanted);
  const { asked, picture } = wanted;
  const words = wanted.words.trim();
  const offersKinds = !choice.like && !picture && !words;
  const isEmpty = offersKinds && !choice.kind;
  const isFiltered = !!(choice.class || choice.camera);
  const { answer, earlier, stop } = useAnswer(wanted);
  const { reply } = answer;
  // An answer cites only a few events, or fails. The search knows no changed chips, checked pictures,
  // corrected words or conditions.
  const { intent, further, related, per } = (reply && answer.plan) ?? {};
  const isPlainFind = intent === "find" && reply?.answered_by === "built-in" && !(reply.read_as || further || related || per);
  const alsoSearches = asked && !wanted.plan && (isPlainFind || (!!answer.trouble && !earlier.length));
  const searched = !asked || alsoSearches ? words : "";
  const { list, trouble, showMore } = useResults({ ...choice, picture, words: searched });
  const isCited = (card: Card) => !isFiltered && answer.cards.some(({ id }) => id === card.id);
  const cards = (list?.cards ?? [])
    .flatMap((card) => {
      const [first, ...beside] = [card, ...card.beside].filter((each) => !isCited(each));
      return first ? [{ ...first, beside }] : [];
    })
    .flatMap((card) => (card.id === choice.open ? [card, ...card.beside] : [card]));
  const showsSearch = !asked || !!cards.length || isFiltered;
  const closest = list?.answer?.pictures?.closest ?? [];
  const [seen, markSeen] = useReviewed([answer, ...earlier, { cards }].flatMap((each) => each.cards).flatMap(eventIds));
  useLayoutEffect(
    () => restoreScroll(document.querySelector(".turn + .turn:last-child")),
    [!list && !reply, earlier.length, !!earlier.length && isOpen(answer)],
  );
  const askQuestion = (words: string) => want({ words, asked: true });
  const startAnew = () => {
    want({ ...EMPTY_INPUT, conversation: "" });
    document.querySelector<HTMLElement>("[role=search] input")!.focus();
  };

  const showCard = (card: Card) => {
    const isUnfolded = card.id === choice.open;
    const ids = isUnfolded ? [card.id] : eventIds(card);
    const label = isUnfolded ? t("Less") : t("{0} more of this incident", card.beside.length);
    return (
      <EventCard
        key={card.id}
        event={card}
        href={linkToEvent(card) + (searched && `&q=${encodeURIComponent(searched)}`)} // the timeline shows their hits
        folded={ids.length - 1}
        seen={ids.every((id) => seen.includes(id))}
        markSeen={(isSeen) => markSeen(ids, isSeen)}
        actions={!!card.beside.length && <MenuItem icon={Layers} label={label} onClick={() => choose({ open: isUnfolded ? "" : card.id })} />}
      />
    );
  };

  return (
    <div class={asked ? "search-page asked" : "search-page"}>
      {choice.like ? (
        <LikeEvent key={choice.like} id={choice.like} />
      ) : (
        <h1 class="visually-hidden">{t("Search")}</h1>
      )}
      {picture && <LikePicture picture={picture} back={() => want(EMPTY_INPUT)} />}
      {asked && (
        <Thread
          {...{ answer, earlier, stop, showCard, askQuestion }}
          askPlan={(plan) => want({ words: answer.asked.words, asked: true, plan, replaces: true })}
        />
      )}
      {alsoSearches && list?.answer && showsSearch && (
        <h2 class="further">{t("More results of the search for “{0}”", words)}</h2>
      )}
      {list?.answer && showsSearch && (
        <div class="bar">
          <SearchFilters answer={list.answer} only={choice} choose={choose} />
          {words && <AlertMe class="chip" label={t("Alert me")} start={{ sentence: words }} />}
          {!asked && <ModelHint answer={list.answer} />}
        </div>
      )}
      {offersKinds && <KindFilters only={choice} choose={choose} />}
      <UncheckedEvents progress={list?.progress} problem={list?.problem} />
      {showsSearch && <Trouble text={trouble} />}
      {isEmpty && <SearchExamples />}
      <AnalysisWarning />
      {!isEmpty && !list && !trouble && !asked && <p class="note">{t("Loading…")}</p>}
      {list && !asked && !cards.length && !closest.length && <NothingFound />}
      <div class="event-cards" data-testid="event-list">
        {cards.map((card) => showCard(card))}
      </div>
      <ClosestEvents found={closest} />
      {list?.more && (
        <p class="bar more">
          <button onClick={showMore}>{list.more.label}</button>
        </p>
      )}
      {asked && <FollowUpField isBusy={isOpen(answer)} {...{ askQuestion, startAnew }} />}
    </div>
  );
}

function NothingFound() {
  const silent = useSilentRegions().join(", ");
  return (
    <EmptyState icon={SearchX} title={silent ? t("What happened in {0} is unknown", silent) : t("Nothing was found.")}>
      <p>{t("Only analysed footage has events.")}</p>
      <a class="button" href="#/review">
        {t("Look through all incidents")}
      </a>
    </EmptyState>
  );
}

function LikeEvent({ id }: { id: string }) {
  const { data: event } = useLoad(() => api("get_event", { id }));
  if (!event) return null; // the list says what is wrong
  return (
    <AskedEvent event={event} title={t("Similar to this")}>
      <IconButton class="main" icon={Route} label={t("Follow")} href={`#/follow/${event.id}`} showLabel />
      <IconButton icon={ArrowLeft} label={t("Back")} onClick={() => history.back()} />
    </AskedEvent>
  );
}

const LikePicture = ({ picture, back }: { picture: Blob; back: () => void }) => (
  <div class="asked-event" data-testid="like">
    <div class="picture">
      <Thumbnail picture={picture} />
    </div>
    <div>
      <h2>{t("Like your picture, within a week")}</h2>
      <p class="dim">{t("Cut it closely around one person or thing: what is beside it misleads.")}</p>
      <div class="bar">
        <IconButton icon={ArrowLeft} label={t("Back")} onClick={back} showLabel />
      </div>
    </div>
  </div>
);
