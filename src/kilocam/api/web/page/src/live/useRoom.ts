// Measures the room that the window leaves for the wall.
import { RefObject } from "preact";
import { useLayoutEffect, useState } from "preact/hooks";
import { Size } from "./arrangement";

/** Sets `--above` of `page` to what bars and banners take, and gives the size that `room` then has. */
export function useRoom(page: RefObject<HTMLElement | null>, room: RefObject<HTMLElement | null>): Size {
  const [size, setSize] = useState({ width: 0, height: 0 });
  useLayoutEffect(() => {
    let frame = 0;
    const measure = () => {
      const above = page.current!.getBoundingClientRect().top + scrollY;
      page.current!.style.setProperty("--above", `${Math.ceil(above)}px`);
      const { clientWidth: width, clientHeight: height } = room.current!;
      setSize((was) => (was.width === width && was.height === height ? was : { width, height }));
    };
    // An observer that changes sizes at once is reported as a loop.
    const observer = new ResizeObserver(() => {
      cancelAnimationFrame(frame);
      frame = requestAnimationFrame(measure);
    });
    for (const each of [document.body, room.current!]) observer.observe(each);
    measure();
    return () => {
      observer.disconnect();
      cancelAnimationFrame(frame);
    };
  }, []);
  return size;
}
