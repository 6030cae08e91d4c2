// Media queries for components whose parts differ between a phone and a desk.
import { useLayoutEffect, useState } from "preact/hooks";

export const PHONE = "(max-width: 640px)";
export const TURNED_PHONE = "(orientation: landscape) and (max-height: 500px) and (pointer: coarse)";

export function useMedia(query: string): boolean {
  const [matches, setMatches] = useState(() => matchMedia(query).matches);
  useLayoutEffect(() => {
    const media = matchMedia(query);
    const follow = () => setMatches(media.matches);
    follow();
    media.addEventListener("change", follow);
    return () => media.removeEventListener("change", follow);
  }, [query]);
  return matches;
}
