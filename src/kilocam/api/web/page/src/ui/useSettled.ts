// Waits for the end of typing, so that the server is not asked at each key.
import { useEffect, useState } from "preact/hooks";

const TYPING_MS = 300;

export function useSettled<T>(typed: T): T {
  const [settled, setSettled] = useState(typed);
  useEffect(() => {
    const timer = setTimeout(() => setSettled(typed), TYPING_MS);
    return () => clearTimeout(timer);
  }, [typed]);
  return settled;
}
