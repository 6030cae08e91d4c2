// A button that opens a list of further buttons, links and fields.
import { ComponentChildren, ComponentProps } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { EllipsisVertical, LucideIcon } from "lucide-preact";
import { IconButton } from "./IconButton";

const MARGIN_PX = 6;
const STEPS: Record<string, number> = { ArrowDown: 1, ArrowUp: -1 };

type Given = { label: string; icon?: LucideIcon; showLabel?: boolean; children: ComponentChildren };

/** Below its button, or above it where the window ends. */
function placeList(list: HTMLElement, button: HTMLElement): void {
  const { top, bottom, right } = button.getBoundingClientRect();
  const fitsBelow = bottom + list.offsetHeight + 2 * MARGIN_PX < innerHeight;
  const y = fitsBelow ? bottom + MARGIN_PX : top - list.offsetHeight - MARGIN_PX;
  list.style.top = `${Math.max(MARGIN_PX, y)}px`;
  list.style.left = `${Math.max(MARGIN_PX, right - list.offsetWidth)}px`;
}

const isOnItem = ({ target }: Event): boolean => !!(target as Element).closest("a, button");

export const MenuItem = (given: ComponentProps<typeof IconButton>) => <IconButton {...given} showLabel />;

export function Menu({ label, icon: Icon = EllipsisVertical, showLabel, children }: Given) {
  const [isOpen, setOpen] = useState(false);
  const button = useRef<HTMLButtonElement>(null);
  const list = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => {
    if (!isOpen) return;
    const shown = list.current!;
    shown.showPopover?.(); // the top layer, which no card cuts off
    const place = () => placeList(shown, button.current!);
    const leave = ({ target }: Event) => shown.parentElement!.contains(target as Node) || setOpen(false);
    const listening = new AbortController();
    const options = { capture: true, signal: listening.signal };
    for (const name of ["scroll", "resize"]) addEventListener(name, place, options);
    for (const name of ["pointerdown", "focusin"]) addEventListener(name, leave, options);
    place();
    return () => listening.abort();
  }, [isOpen]);
  const close = () => {
    if (list.current?.contains(document.activeElement)) button.current!.focus();
    setOpen(false);
  };
  const pressed = (event: KeyboardEvent) => {
    const step = (event.target as Element).matches("select,input") ? 0 : STEPS[event.key];
    if (!isOpen || (!step && event.key !== "Escape")) return;
    event.preventDefault();
    if (!step) return close();
    const items = [...list.current!.querySelectorAll<HTMLElement>("a, :is(button, select, input):enabled")];
    items.at(Math.max(-1, items.indexOf(event.target as HTMLElement) + step) % items.length)?.focus();
  };
  return (
    <div class="menu" onKeyDown={pressed}>
      <button
        ref={button}
        type="button"
        class={showLabel ? "with-icon" : "icon"}
        {...(showLabel ? {} : { "aria-label": label, title: label })}
        aria-expanded={isOpen}
        onClick={() => setOpen(!isOpen)}
      >
        <Icon aria-hidden="true" />
        {showLabel && <span>{label}</span>}
      </button>
      {isOpen && (
        <div
          ref={list}
          class="menu-list"
          popover="manual"
          onClickCapture={(click) => isOnItem(click) && button.current!.focus()} // where an item's dialog returns
          onClick={(click) => isOnItem(click) && close()}
        >
          {children}
        </div>
      )}
    </div>
  );
}
