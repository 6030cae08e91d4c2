// A button that acts while it is held, with a mouse, a finger, or the space or enter key.
import { ComponentChildren } from "preact";
import { useEffect, useRef } from "preact/hooks";

type Props = {
  label?: string;
  class?: string;
  pressed: boolean;
  onPress: () => void;
  onRelease: () => void;
  onActivate: () => void; // screen readers and voice control can only click
  children: ComponentChildren;
};

const isButtonKey = ({ key }: KeyboardEvent): boolean => key === " " || key === "Enter";

export function HoldButton({ label, pressed, onPress, onRelease, onActivate, children, ...others }: Props) {
  const held = useRef(false);
  const press = () => {
    if (!held.current) onPress();
    held.current = true;
  };
  const release = () => {
    if (held.current) onRelease();
    held.current = false;
  };
  return (
    <button
      class={`hold ${others.class ?? ""}`}
      aria-label={label}
      title={label}
      aria-pressed={pressed}
      onPointerDown={(event) => {
        if (event.button !== 0) return;
        event.currentTarget.setPointerCapture(event.pointerId);
        press();
      }}
      onPointerUp={release}
      onPointerCancel={release}
      onBlur={release}
      onContextMenu={(event) => event.preventDefault()} // a long touch opens it
      onKeyDown={(event) => {
        if (!isButtonKey(event)) return;
        event.preventDefault();
        press();
      }}
      onKeyUp={(event) => {
        if (!isButtonKey(event)) return;
        event.preventDefault();
        release();
      }}
      onClick={(event) => event.detail === 0 && onActivate()}
    >
      {children}
    </button>
  );
}

/** Call `release` when the user leaves the window or the view: the end of a press would be lost. */
export function useRelease(release: () => void): void {
  const newest = useRef(release);
  newest.current = release;
  useEffect(() => {
    const leave = () => newest.current();
    addEventListener("blur", leave);
    document.addEventListener("visibilitychange", leave);
    return () => {
      removeEventListener("blur", leave);
      document.removeEventListener("visibilitychange", leave);
      leave();
    };
  }, []);
}
