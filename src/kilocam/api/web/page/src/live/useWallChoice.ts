// What the wall shows. It is in the address, so a wall screen can be given a link.
import { useLayoutEffect, useState } from "preact/hooks";
import { setQuery } from "../route";

const NOTHING = {
  view: "", // the id of a layout, or `group:NAME`
  find: "",
  only: "", // `problems`
  page: "",
  tiles: "", // on a page
  rotate: "", // seconds
  enlarge: "", // `on` or `off`
  strip: "", // `off`
};
export type WallChoice = typeof NOTHING;
export type Choose = (changes: Partial<WallChoice>) => void;

let left: WallChoice | undefined; // the way back from a camera leads to the wall as it was

function readAddress(): WallChoice | undefined {
  const query = new URLSearchParams(location.hash.split("?")[1]);
  const given = [...query].filter(([name]) => Object.hasOwn(NOTHING, name));
  return given.length ? { ...NOTHING, ...Object.fromEntries(given) } : undefined;
}

/** The browser remembers the arrangement, but no filter that would hide cameras tomorrow. */
const KEPT = { view: "view", tiles: "wall-tiles", rotate: "wall-rotate", enlarge: "wall-enlarge", strip: "wall-strip" };

const remembered = (): WallChoice => ({
  ...NOTHING,
  ...Object.fromEntries(Object.entries(KEPT).map(([name, key]) => [name, localStorage.getItem(key) ?? ""])),
});

const isWall = (): boolean => /^(#\/?)?(\?|$)/.test(location.hash);

export function useWallChoice(): [WallChoice, Choose] {
  const [choice, setChoice] = useState(() => readAddress() ?? left ?? remembered());
  useLayoutEffect(() => {
    const follow = () => isWall() && setChoice(readAddress() ?? remembered());
    addEventListener("hashchange", follow);
    return () => removeEventListener("hashchange", follow);
  }, []);
  useLayoutEffect(() => {
    left = choice;
    if (isWall()) setQuery(choice);
    for (const [name, key] of Object.entries(KEPT)) localStorage.setItem(key, choice[name as keyof typeof KEPT]);
  }, [choice]);
  return [choice, (changes) => setChoice((was) => ({ ...was, ...changes }))];
}
