// The pages of a wall, turned by buttons, keys, a swipe or the clock.
import { useEffect, useRef } from "preact/hooks";
import { ChevronLeft, ChevronRight, Repeat } from "lucide-preact";
import { Camera } from "../api";
import { Choose, WallChoice } from "./useWallChoice";
import { IconButton } from "../ui/IconButton";
import { useKeys } from "../ui/useKeys";
import { useShared } from "../session";
import { t } from "../i18n";

const ROTATE_S = 20;
const SWIPE_PX = 60;

const within = (text: string, low: number, high: number): number =>
  Math.min(high, Math.max(low, parseInt(text) || 0));

/** Seconds for each page; 0: they stay. A wall screen has no mouse, so it rotates unless told not to. */
export function useRotation({ rotate }: WallChoice): number {
  const { live_only } = useShared().session;
  if (!rotate) return live_only ? ROTATE_S : 0;
  return parseInt(rotate) > 0 ? within(rotate, 5, 3600) : 0;
}

type Given = { choice: WallChoice; choose: Choose; isHeld: () => boolean };

export function usePages(cameras: Camera[], capacity: number, { choice, choose, isHeld }: Given) {
  const isChosen = parseInt(choice.tiles) > 0;
  const most = isChosen ? within(choice.tiles, 1, 64) : capacity;
  const count = Math.max(1, Math.ceil(cameras.length / most));
  const size = isChosen ? most : Math.ceil(cameras.length / count); // 65 cameras are 33 and 32
  const number = within(choice.page, 1, count);
  const turn = (step: number) => {
    const next = ((number - 1 + step + count) % count) + 1;
    choose({ page: next > 1 ? String(next) : "" });
  };
  const seconds = useRotation(choice);
  useEffect(() => {
    if (!seconds || count < 2) return;
    const timer = setInterval(() => document.hidden || isHeld() || turn(1), 1000 * seconds);
    return () => clearInterval(timer);
  }, [seconds, number, count]);
  useKeys({ ArrowLeft: () => turn(-1), ArrowRight: () => turn(1) });
  const touched = useRef(NaN);
  const swipe = {
    onTouchStart: ({ touches }: TouchEvent) => (touched.current = touches.length > 1 ? NaN : touches[0]!.clientX),
    onTouchEnd: ({ changedTouches }: TouchEvent) => {
      const moved = touched.current - changedTouches[0]!.clientX;
      if (Math.abs(moved) > SWIPE_PX) turn(Math.sign(moved));
    },
  };
  const toggle = () => choose({ rotate: String(seconds ? 0 : ROTATE_S) });
  const shown = cameras.slice((number - 1) * size, number * size);
  return { shown, number, count, seconds, turn, toggle, swipe };
}

export function Pager({ number, count, seconds, turn, toggle }: ReturnType<typeof usePages>) {
  if (count < 2) return null;
  return (
    <div class="wall-pager">
      <IconButton icon={ChevronLeft} label={t("Previous page")} onClick={() => turn(-1)} />
      <span data-testid="wall-page">{`${number} / ${count}`}</span>
      <IconButton icon={ChevronRight} label={t("Next page")} onClick={() => turn(1)} />
      <IconButton icon={Repeat} label={t("Rotate the pages")} pressed={seconds > 0} onClick={toggle} />
    </div>
  );
}
