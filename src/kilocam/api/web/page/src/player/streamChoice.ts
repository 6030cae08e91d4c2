// The stream that the open player wants of its cameras, whatever the data saver says.
import { useLayoutEffect } from "preact/hooks";

type Stream = "main" | "sub" | undefined;
let chosen = new Map<string | undefined, Stream>();

export const chosenStream = (id: string | undefined): Stream => chosen.get(id);

/** A layout effect runs before the effects in which videos connect. */
export function useStreamChoice(ids: string[], stream: Stream): void {
  useLayoutEffect(() => {
    const own = (chosen = new Map(ids.map((id) => [id, stream])));
    return () => own.clear();
  }, [ids.join(), stream]);
}
