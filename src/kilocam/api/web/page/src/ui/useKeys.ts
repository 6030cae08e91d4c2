// Keyboard shortcuts of a view; they rest while the user types or has a dialog open.
import { useLayoutEffect, useRef } from "preact/hooks";

type Keys = Record<string, (shift: boolean) => void>;

export function useKeys(keys: Keys): void {
  const newest = useRef(keys);
  newest.current = keys; // what a key does is as new as the picture
  // A plain effect runs a frame later, and would miss a key that is pressed at once.
  useLayoutEffect(() => {
    const pressed = (event: KeyboardEvent) => {
      const act = newest.current[event.key];
      const typing =
        event.defaultPrevented ||
        (event.target as Element).closest?.("input,select,textarea") ||
        document.querySelector("dialog[open]");
      if (!act || typing || event.ctrlKey || event.metaKey || event.altKey) return;
      if (event.key === " " && event.target instanceof HTMLButtonElement) return;
      event.preventDefault();
      act(event.shiftKey);
    };
    addEventListener("keydown", pressed);
    return () => removeEventListener("keydown", pressed);
  }, []);
}
