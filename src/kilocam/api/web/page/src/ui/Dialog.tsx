// Things above the page: one dialog at a time, and a line that confirms a change and offers undo.
import { ComponentChildren } from "preact";
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import { t } from "../i18n";

const TOAST_MS = 15_000;
type Toast = { text: string; undo?: () => Promise<unknown> };
type Content = { title: string; body: ComponentChildren };

let setToast: (toast: Toast | null) => void;
let setContent: (content: Content | null) => void;

export const openDialog = (title: string, body: ComponentChildren): void => setContent({ title, body });
export const closeDialog = (): void => setContent(null);

/** Close the dialog and say what has happened. */
export function announce(text: string, undo?: Toast["undo"]): void {
  closeDialog();
  setToast({ text, undo });
}

/** A handler for a button outside a form, which shows a refusal. */
export const attempt = (action: () => Promise<unknown>) => (): void =>
  void action().catch((error: Error) => announce(error.message));

/** For a dialog with steps: a new step gets the focus, unless the user is still at one of its parts. */
export function useFocusInDialog(step: unknown[]): void {
  useLayoutEffect(() => {
    const parts = [...document.querySelectorAll<HTMLElement>("dialog[open] :is(a, input, select, button:not(.close))")];
    const shown = parts.filter((each) => each.offsetParent);
    if (!shown.includes(document.activeElement as HTMLElement)) shown[0]?.focus();
  }, step);
}

export function Overlays() {
  const [toast, toastSetter] = useState<Toast | null>(null);
  const [content, contentSetter] = useState<Content | null>(null);
  [setToast, setContent] = [toastSetter, contentSetter];
  const dialog = useRef<HTMLDialogElement>(null);
  useLayoutEffect(() => {
    if (!content) return dialog.current!.close();
    if (!dialog.current!.open) dialog.current!.showModal();
    // New content has replaced the focused element.
    else if (!dialog.current!.contains(document.activeElement))
      dialog.current!.querySelector<HTMLElement>("input, select, button")!.focus();
  }, [content]);
  useEffect(() => {
    const timer = setTimeout(() => setToast(null), TOAST_MS);
    return () => clearTimeout(timer);
  }, [toast]);
  useEffect(() => {
    const leave = () => {
      closeDialog();
      setToast(null);
    };
    addEventListener("hashchange", leave);
    return () => removeEventListener("hashchange", leave);
  }, []);
  return (
    <>
      <dialog ref={dialog} aria-label={content?.title} onClose={() => dialog.current!.open || closeDialog()}>
        {content && (
          <div key={content.title}>
            <h2>{content.title}</h2>
            {content.body}
            <button class="close" aria-label={t("Close")} onClick={closeDialog}>
              ×
            </button>
          </div>
        )}
      </dialog>
      <div class="toast" aria-live="polite">
        {toast?.text}
        {toast?.undo && (
          <button onClick={attempt(() => toast.undo!().then(() => announce(t("Undone"))))}>
            {t("Undo")}
          </button>
        )}
      </div>
    </>
  );
}
