// A picture of the event list that waits until it is in sight and has its turn. Browsers open six
// connections to a server, and the video and the picture under the pointer must find a free one.
import { ComponentChildren } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";

const AT_ONCE = 1;
const MAX_TURN_MS = 5000;
const HOLD_MS = 1000;
const queue = new Set<() => void>();
let holding = 0;

const advance = (): void => [...queue].slice(0, holding ? 0 : AT_ONCE).forEach((start) => start());

/** While the pointer moves over the timeline, the server decodes for it alone. */
export function holdQueuedPictures(): void {
  clearTimeout(holding);
  holding = window.setTimeout(() => {
    holding = 0;
    advance();
  }, HOLD_MS);
}

export function QueuedPicture({ children }: { children: ComponentChildren }) {
  const frame = useRef<HTMLSpanElement>(null);
  const [hasStarted, setStarted] = useState(false);
  useEffect(() => {
    let timer = 0;
    const start = () => {
      timer ||= window.setTimeout(leave, MAX_TURN_MS);
      setStarted(true);
    };
    const leave = () => {
      clearTimeout(timer);
      observer.disconnect();
      queue.delete(start);
      advance();
    };
    const observer = new IntersectionObserver((entries) => {
      if (entries.at(-1)!.isIntersecting) queue.add(start);
      else if (!timer) queue.delete(start);
      advance();
    });
    observer.observe(frame.current!);
    for (const name of ["load", "error"]) frame.current!.addEventListener(name, leave, true);
    return leave;
  }, []);
  return (
    <span ref={frame} class="crop">
      {hasStarted && children}
    </span>
  );
}
