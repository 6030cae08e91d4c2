// The search that the field in the top bar and the Search view share.
import { useLayoutEffect, useMemo, useState } from "preact/hooks";
import { decodePlan, encodePlan } from "../ask/useAnswer";
import { Route, setQuery } from "../route";
import { SearchInput } from "../events/SearchField";

const searchOf = ({ query }: Route): SearchInput => ({
  words: query.get("ask") ?? query.get("q") ?? "",
  asked: !!query.get("ask")?.trim(),
  plan: decodePlan(query.get("plan")),
  previous: decodePlan(query.get("previous")),
  conversation: query.get("conversation") ?? "",
});

/** The search of the address; typing leads to the Search view. */
export function useSearch(route: Route): [SearchInput, (next: SearchInput) => void] {
  const [typed, setTyped] = useState<{ input: SearchInput; visit: number }>();
  const linked = useMemo(() => searchOf(route), [route]);
  const onSearch = route.place === "search";
  useLayoutEffect(() => {
    // In another view, the next key is meant for that view.
    if (!onSearch && document.activeElement instanceof HTMLInputElement) document.activeElement.blur();
  }, [route]);
  const want = (input: SearchInput) => {
    setTyped({ input, visit: route.visit + Number(!onSearch) });
    if (!location.hash.startsWith("#/search")) location.hash = "#/search";
    setQuery({
      q: input.asked ? "" : input.words,
      ask: input.asked ? input.words : "",
      plan: encodePlan(input.plan),
      previous: "",
      conversation: "",
      by: input.picture ? "picture" : "",
    });
  };
  return [typed && typed.visit >= route.visit ? typed.input : linked, want];
}
