// The results of a search by words, by kind, by an event or by a picture, with their further pages.
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import { Answer, ApiError, Compared, FilterChoice, Progress, api, search, searchByPicture, similar } from "../api";
import { CHECK_PAUSE_MS, CHECK_WAIT_S, isIncomplete } from "./PictureMatches";
import { Card, card } from "./EventCard";
import { KindChoice } from "./KindFilters";
import { prepareUpload } from "./ImageSearch";
import { language, t } from "../i18n";

const TYPING_MS = 300;
const NO_FIELDS = ", or restrict it with 'from' and 'to'"; // the API's advice; here is one field

type List = {
  cards: Card[];
  more?: { label: string; load: () => Promise<List>; instead?: boolean }; // what follows these
  answer?: Answer;
  progress?: Progress | null;
  problem?: string; // why no further events are checked
  renew?: () => Promise<List>; // a model is checking further events
};

async function searchList(
  query: string,
  only: FilterChoice,
  signal?: AbortSignal,
  cursor?: string,
  wait = 0,
): Promise<List> {
  const answer = await search(query, only, signal, cursor, wait);
  const { more: next, facets, items, pictures } = answer;
  const isChecking = cursor === undefined && isIncomplete(pictures) && !pictures?.problem;
  const renew = isChecking ? () => searchList(query, only, signal, undefined, CHECK_WAIT_S) : undefined;
  const hits = items.map((hit) => card(hit.event_id, hit));
  const more = next
    ? { label: t("Show more"), load: () => searchList(query, only, undefined, next) }
    : cursor === undefined && facets.events > items.length
      ? {
          label: t(
            "Show all {0}{1}, newest first",
            facets.events.toLocaleString(language),
            facets.whole ? "" : "+",
          ),
          load: () => searchList(query, only, undefined, ""),
          instead: true,
        }
      : undefined;
  // One card would hide them all.
  if (answer.incidents.length === 1) return { cards: hits, answer, more, renew };
  const cards = answer.incidents.map(({ best_event_id: best, event_ids: ids }) => ({
    ...hits.find(({ id }) => id === best)!,
    beside: hits.filter(({ id }) => id !== best && ids.includes(id)),
  }));
  return { cards, answer, more, renew };
}

type Compare = (wait: number) => Promise<Compared & { problem?: string }>;

async function similarList(compare: Compare, wait = 0): Promise<List> {
  const { items, progress, problem } = await compare(wait);
  const renew = isIncomplete(progress) && !problem ? () => similarList(compare, CHECK_WAIT_S) : undefined;
  return { cards: items.map((each) => card(each.id, each, each.likeness)), progress, problem, renew };
}

/** The events of one kind, newest first. */
async function kindList(only: KindChoice, cursor?: string): Promise<List> {
  const { kind, sound, state_box, state, face } = only;
  const filters = Object.entries({ class: kind, sound, state_box, state, face, cursor }).filter(([, value]) => value);
  const { items, next_cursor: next } = await api("list_events", Object.fromEntries(filters));
  const more = next ? { label: t("Show more"), load: () => kindList(only, next) } : undefined;
  return { cards: items.map((each) => card(each.id, each)), more };
}

type Wanted = KindChoice & { words: string; like: string; picture?: Blob; class: string; camera: string };

function loadList(wanted: Wanted, signal: AbortSignal): Promise<List> {
  const { words, like, picture, class: label, camera } = wanted;
  if (like) return similarList((wait) => similar(encodeURIComponent(like), signal, wait));
  if (picture) return similarList(() => prepareUpload(picture).then((file) => searchByPicture(file, signal)));
  if (!words) return kindList(wanted);
  return searchList(words, { classes: label ? [label] : [], cameras: camera ? [camera] : [] }, signal);
}

/** Shows only the answer to the newest request; `forget` drops the answers that are on their way. */
function useNewestList() {
  const [state, setState] = useState<{ list?: List; trouble: string }>({ trouble: "" });
  const newest = useRef<Promise<List> | undefined>(undefined);
  const show = (request: Promise<List>) => {
    newest.current = request;
    request.then(
      (list) => request === newest.current && setState({ list, trouble: "" }),
      (error: Error) => {
        if (request !== newest.current || error.name === "AbortError") return;
        // What was found before is no answer to a question that was refused.
        const isRefused = error instanceof ApiError && [404, 422].includes(error.status);
        setState(({ list }) => ({
          list: isRefused ? undefined : list,
          trouble: error.message.replace(NO_FIELDS, ""),
        }));
      },
    );
  };
  const forget = (keepsList: boolean) => {
    newest.current = undefined;
    setState(({ list }) => ({
      list: keepsList && (list?.answer || list?.more) ? { ...list, renew: undefined } : undefined,
      trouble: "",
    }));
  };
  return { ...state, show, forget };
}

export function useResults(wanted: Wanted) {
  const { words, like, picture, kind, sound, state_box, state, face } = wanted;
  const { list, trouble, show, forget } = useNewestList();
  useLayoutEffect(() => {
    forget(!!words); // while one types, the last results stay
    if (!words && !like && !picture && !kind) return;
    const controller = new AbortController();
    const timer = setTimeout(() => show(loadList(wanted, controller.signal)), words ? TYPING_MS : 0);
    return () => {
      clearTimeout(timer);
      controller.abort();
    };
  }, [words, like, picture, wanted.class, wanted.camera, kind, sound, state_box, state, face]);

  useEffect(() => {
    if (!list?.renew) return;
    const timer = setInterval(() => {
      if (document.hidden || document.querySelector(".event-card .menu-list")) return; // an open menu must stay
      clearInterval(timer);
      show(list.renew!());
    }, CHECK_PAUSE_MS);
    return () => clearInterval(timer);
  }, [list]);

  const showMore = () => {
    const { more, answer, cards } = list!;
    forget(true);
    const before = more!.instead ? [] : cards;
    show(more!.load().then((next) => ({ ...next, answer, cards: [...before, ...next.cards] })));
  };
  return { list, trouble, showMore };
}
