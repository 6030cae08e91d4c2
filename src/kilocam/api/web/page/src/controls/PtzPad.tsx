// Buttons that pan, tilt and zoom a camera; with the focus on them, also the arrow keys, + and −.
import { useMemo, useRef, useState } from "preact/hooks";
import { ArrowDown, ArrowLeft, ArrowRight, ArrowUp, LucideIcon, ZoomIn, ZoomOut } from "lucide-preact";
import { api } from "../api";
import { ControlsOut } from "../operations";
import { HoldButton, useRelease } from "./HoldButton";
import { Steering, Velocity } from "./steering";
import { t } from "../i18n";

const STEP_S = 0.3;
const SPEEDS: [string, number][] = [
  [t("Slow"), 0.2],
  [t("Normal"), 0.5],
  [t("Fast"), 1],
];

type Direction = { name: string; key: string; label: string; icon: LucideIcon } & Partial<Velocity>;
const TURNS: Direction[] = [
  { name: "up", key: "ArrowUp", label: t("Tilt up"), icon: ArrowUp, tilt: 1 },
  { name: "left", key: "ArrowLeft", label: t("Pan left"), icon: ArrowLeft, pan: -1 },
  { name: "down", key: "ArrowDown", label: t("Tilt down"), icon: ArrowDown, tilt: -1 },
  { name: "right", key: "ArrowRight", label: t("Pan right"), icon: ArrowRight, pan: 1 },
];
const ZOOMS: Direction[] = [
  { name: "in", key: "+", label: t("Zoom in"), icon: ZoomIn, zoom: 1 },
  { name: "out", key: "-", label: t("Zoom out"), icon: ZoomOut, zoom: -1 },
];

function velocityOf(directions: Direction[], speed: number): Velocity {
  const along = (axis: keyof Velocity) => speed * directions.reduce((sum, each) => sum + (each[axis] ?? 0), 0);
  return { pan: along("pan"), tilt: along("tilt"), zoom: along("zoom") };
}

type Props = { id: string; controls: ControlsOut; onTrouble: (text: string) => void };

export function PtzPad({ id, controls, onTrouble }: Props) {
  const [speed, setSpeed] = useState(0.5);
  const [shown, setShown] = useState<Direction[]>([]);
  const held = useRef<Direction[]>([]); // keys can come faster than the page is drawn
  const byCode = useRef(new Map<string, Direction>()); // without shift, + goes up as another key
  const steering = useMemo(() => new Steering(id, onTrouble), [id]);
  const directions = [...(controls.pan_tilt ? TURNS : []), ...(controls.zoom ? ZOOMS : [])];
  const hold = (all: Direction[]) => {
    setShown((held.current = all));
    if (all.length) steering.move(velocityOf(all, speed));
    else steering.stop();
  };
  const press = (one: Direction) => held.current.includes(one) || hold([...held.current, one]);
  const release = (one?: Direction) =>
    one && held.current.includes(one) && hold(held.current.filter((each) => each !== one));
  const step = (one: Direction) =>
    api("move_camera", { id, ...velocityOf([one], speed), seconds: STEP_S }).catch((error: Error) =>
      onTrouble(error.message),
    );
  useRelease(() => hold([]));
  return (
    <div class="ptz">
      <div
        class={controls.pan_tilt ? "pad turns" : "pad"}
        role="group"
        aria-label={t("Pan, tilt and zoom")}
        onKeyDown={(event) => {
          const direction = directions.find(({ key }) => key === event.key);
          if (!direction || event.ctrlKey || event.metaKey || event.altKey) return;
          event.preventDefault(); // the player has the same keys
          byCode.current.set(event.code, direction);
          press(direction);
        }}
        onKeyUp={(event) => release(byCode.current.get(event.code))}
        onFocusOut={(event) => event.currentTarget.contains(event.relatedTarget as Node) || hold([])}
      >
        {directions.map((each) => (
          <HoldButton
            key={each.name}
            class={each.name}
            label={each.label}
            pressed={shown.includes(each)}
            onPress={() => press(each)}
            onRelease={() => release(each)}
            onActivate={() => step(each)}
          >
            <each.icon aria-hidden="true" />
          </HoldButton>
        ))}
      </div>
      <select aria-label={t("Speed")} value={speed} onInput={(event) => setSpeed(+event.currentTarget.value)}>
        {SPEEDS.map(([name, value]) => (
          <option key={value} value={value}>
            {name}
          </option>
        ))}
      </select>
    </div>
  );
}
