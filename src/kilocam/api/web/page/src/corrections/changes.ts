// Corrects events, and tells the views that show them.
import { useEffect, useState } from "preact/hooks";
import { api } from "../api";
import { t } from "../i18n";
import { recountUnseen } from "../review/UnseenBadge";
import { className } from "../ui/classes";
import { announce } from "../ui/Dialog";

export type Corrected = { id: string; camera: string };

/** What this tab has said about events: the right class, or null if one is dismissed. */
const said = new Map<string, string | null>();
const changes = new EventTarget();
let count = 0;

/** Grows with each correction and undo, so that lists can load again. */
export const countCorrections = (): number => count;

function note(id: string, label: string | null | undefined): void {
  if (label === undefined) said.delete(id);
  else said.set(id, label);
  count++;
  recountUnseen();
  changes.dispatchEvent(new Event("change"));
}

export async function undoCorrection({ id, camera }: Corrected): Promise<void> {
  await api("undo_correction", { id: camera, event_id: id });
  note(id, undefined);
}

/** Without a class, the event is dismissed. */
export async function correct(event: Corrected, label: string | null): Promise<void> {
  const wanted = label ? { class: label } : { dismissed: true };
  const made = await api("correct_event", { id: event.camera, event_id: event.id, ...wanted });
  note(event.id, label);
  const done = label ? t("Corrected: {0}.", className(label)) : t("Dismissed.");
  const reach = made.is_remembered
    ? t("This also holds for what looks the same at this place.")
    : t("This holds for this event only.");
  announce(`${done} ${reach}`, () => undoCorrection(event));
}

/** Draws the component again after each change. */
export function useCorrections(): ReadonlyMap<string, string | null> {
  const [, setCount] = useState(count);
  useEffect(() => {
    const update = () => setCount(count);
    update();
    changes.addEventListener("change", update);
    return () => changes.removeEventListener("change", update);
  }, []);
  return said;
}
