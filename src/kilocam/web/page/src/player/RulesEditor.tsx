// Zones and lines of a camera: seen over its picture, drawn there, counted below it.
import { RefObject } from "preact";
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import { ApiError, Count, Point, Rule, api, countHits, putRule, removeRule, rules as ask } from "../api";
import { midnight, slug } from "../format";
import { attempt, openDialog } from "../ui/Dialog";
import { ARROWS, fraction } from "../live/Layouts";
import { labelFont, placeLabels } from "./ruleLabels";
import { RuleForm } from "../notifications/RuleForm";
import { useShared } from "../session";
import { t } from "../i18n";

const COUNT_MS = 10_000;
const CORNER_PX = 4;
const CLASSES: [string, string[]][] = [
  [t("everything"), []],
  [t("people"), ["person"]],
  [t("vehicles"), ["vehicle"]],
];
const NAMES: Record<string, string> = {
  zone: t("zone"),
  mask: t("hidden part"),
  blur: t("blur"),
  line: t("line"),
  loitering: t("loitering"),
  left_object: t("left object"),
  crowd: t("crowd"),
  speed: t("speed"),
};

const HOW: Record<Draft["kind"], string> = {
  zone: t("Mark the zone's corners in the picture"),
  mask: t("Mark the corners of what viewers are not to see"),
  line: t("Mark the line's two ends. The arrow shows the way in"),
};

type Draft = { kind: "zone" | "mask" | "line"; points: Point[] };

export type Rules = {
  rules: Rule[];
  counts: Count[];
  trouble: string;
  draft: Draft | null;
  draw: (draft: Draft | null) => void;
  save: (name: string, classes: string[]) => Promise<void>;
  blur: () => Promise<void>;
  remove: (name: string) => Promise<void>;
};

const textOf = (error: unknown): string => (error instanceof ApiError ? error.message : String(error));

/** The camera's rules, what they counted today, and what is being drawn. */
export function useRules(id: string): Rules {
  const [rules, setRules] = useState<Rule[]>([]);
  const [counts, setCounts] = useState<Count[]>([]);
  const [trouble, setTrouble] = useState("");
  const [draft, setDraft] = useState<Draft | null>(null);

  const load = async () => {
    try {
      const found = await ask(id);
      setRules(found.items);
      // Only a camera with rules is asked what they counted.
      setCounts(found.items.length ? (await countHits(id, midnight(Date.now()), Date.now())).items : []);
    } catch (error) {
      // A camera that is gone, or a database that is away: told beside the picture already.
      if (!(error instanceof ApiError)) throw error;
    }
  };
  const change = async (doing: Promise<unknown>) => {
    try {
      setTrouble(""); // the same refusal twice is seen twice
      await doing;
      setDraft(null);
    } catch (error) {
      setTrouble(textOf(error));
    }
    await load();
  };
  useEffect(() => {
    void load();
    const timer = setInterval(() => void load(), COUNT_MS);
    return () => clearInterval(timer);
  }, [id]);

  return {
    rules,
    counts,
    trouble,
    draft,
    draw: (next) => {
      setTrouble("");
      setDraft(next);
    },
    save: (name, classes) => {
      const { kind, points } = draft!;
      const shape = kind === "line" ? { line: points } : { polygon: points };
      return change(putRule(id, name, { kind, classes: kind === "mask" ? [] : classes, ...shape }));
    },
    blur: () => change(putRule(id, "blur", { kind: "blur", hides: ["people", "vehicles"] })),
    remove: (name) => change(removeRule(id, name)),
  };
}

/** Over the picture, which keeps its shape in the stage as the drawing does (`contain`). */
export function RulesOverlay({ rules, draft, draw }: Rules) {
  const svg = useRef<SVGSVGElement>(null);
  const { width, height, unit } = usePicture(svg);
  const at = ([x, y]: Point): string => `${x * width},${y * height}`;
  const path = (points: Point[]): string => points.map(at).join(" ");

  const held = useRef(-1); // the corner that is dragged
  const pointOf = ({ clientX, clientY }: PointerEvent): Point => {
    const { x, y } = new DOMPoint(clientX, clientY).matrixTransform(svg.current!.getScreenCTM()!.inverse());
    return [x / width, y / height];
  };
  /** Move a corner, or add it after the last one. */
  const place = (index: number, [x, y]: Point) => {
    if (!draft || index < 0 || (draft.kind === "line" && index > 1)) return;
    const points = [...draft.points];
    points[index] = [fraction(x), fraction(y)];
    draw({ ...draft, points });
  };
  const grab = (event: PointerEvent) => {
    if (!draft) return;
    const point = pointOf(event);
    const near = draft.points.findIndex(
      ([x, y]) => Math.hypot((x - point[0]) * width, (y - point[1]) * height) < 3 * CORNER_PX * unit,
    );
    held.current = near < 0 ? draft.points.length : near;
    svg.current!.setPointerCapture(event.pointerId);
    place(held.current, point);
  };
  const pressed = (event: KeyboardEvent) => {
    const points = draft?.points ?? [];
    const [x, y] = points.at(-1) ?? [0.5, 0.5];
    const step = ARROWS[event.key];
    if (step) place(points.length - 1, [x + step[0], y + step[1]]);
    else if (event.key === "Enter") place(points.length, [x, y]);
    else return;
    event.preventDefault();
  };
  useLayoutEffect(() => void (draft && svg.current!.focus()), [!draft]);

  return (
    <svg
      ref={svg}
      class={draft ? "rules drawing" : "rules"}
      viewBox={`0 0 ${width} ${height}`}
      data-testid="rules-over"
      role={draft ? "application" : undefined}
      aria-label={draft ? t("Drawing. Enter adds a corner, and the arrow keys move it.") : undefined}
      tabindex={draft ? 0 : undefined}
      onKeyDown={pressed}
      onPointerDown={grab}
      onPointerMove={(event) => place(held.current, pointOf(event))}
      onLostPointerCapture={() => (held.current = -1)}
    >
      {rules.map((rule) => (
        <g key={rule.name} class={rule.kind}>
          {rule.polygon && <polygon points={path(rule.polygon)} />}
          {rule.image && <polygon points={path(rule.image)} />}
          {rule.line && <polyline points={path(rule.line)} />}
          {rule.line && <polyline points={arrow(rule.line, width, height)} />}
        </g>
      ))}
      {placeLabels(rules, width / unit, height / unit).map(({ name, text, x, y }) => (
        <text key={name} transform={`scale(${unit})`} x={x} y={y} style={{ font: labelFont() }}>
          {text}
        </text>
      ))}
      {draft && (
        <g class="draft">
          {draft.kind === "line" ? (
            <polyline points={path(draft.points)} />
          ) : (
            <polygon points={path(draft.points)} />
          )}
          {draft.kind === "line" && draft.points.length === 2 && (
            <polyline points={arrow(draft.points, width, height)} />
          )}
          {draft.points.map(([x, y]) => (
            <circle cx={x * width} cy={y * height} r={CORNER_PX * unit} />
          ))}
        </g>
      )}
    </svg>
  );
}

/** From a line's middle to the right of who goes along it: where `left_to_right` leads. */
function arrow([a, b]: Point[], width: number, height: number): string {
  const [dx, dy] = [(b![0] - a![0]) * width, (b![1] - a![1]) * height];
  const size = (height * 0.05) / Math.hypot(dx, dy);
  const [x, y] = [((a![0] + b![0]) / 2) * width, ((a![1] + b![1]) / 2) * height];
  const tip = [x - dy * size, y + dx * size] as const;
  const back = (along: number) =>
    `${tip[0] + (dy + dx * along) * size * 0.35},${tip[1] - (dx - dy * along) * size * 0.35}`;
  return `${x},${y} ${tip.join()} ${back(1)} ${tip.join()} ${back(-1)}`;
}

type Picture = { width: number; height: number; unit: number }; // unit: what a pixel on the screen is

/** The size of the stage's video as soon as it is known, and how large it stands on the screen. */
function usePicture(svg: RefObject<SVGSVGElement>): Picture {
  const [[width, height], setSize] = useState<[number, number]>([1600, 900]);
  const [stage, setStage] = useState<[number, number]>([1600, 900]);
  useEffect(() => {
    const observer = new ResizeObserver(([entry]) => {
      const { width, height } = entry!.contentRect;
      if (width && height) setStage([width, height]);
    });
    observer.observe(svg.current!);
    return () => observer.disconnect();
  }, []);
  useEffect(() => {
    const stage = svg.current!.parentElement!;
    const look = () => {
      const video = stage.querySelector("video");
      if (video?.videoWidth) setSize([video.videoWidth, video.videoHeight]);
    };
    look();
    const kinds = ["loadedmetadata", "resize"]; // neither bubbles
    for (const kind of kinds) stage.addEventListener(kind, look, true);
    return () => {
      for (const kind of kinds) stage.removeEventListener(kind, look, true);
    };
  }, []);
  return { width, height, unit: Math.max(width / stage[0], height / stage[1]) };
}

/** The list of rules with what they counted today, and the tools to draw. */
export function RulesEditor({
  camera,
  rules,
  counts,
  trouble,
  draft,
  draw,
  save,
  blur,
  remove,
}: Rules & { camera: string }) {
  const { session } = useShared();
  const [name, setName] = useState("");
  const [classes, setClasses] = useState(0);
  const refused = useRef<HTMLParagraphElement>(null);
  useEffect(() => refused.current?.scrollIntoView({ block: "nearest" }), [trouble]);
  const enough = draft && draft.points.length >= (draft.kind === "line" ? 2 : 3);
  const begin = (kind: Draft["kind"]) => {
    setName("");
    draw({ kind, points: [] });
  };
  return (
    <section class="rules-panel" data-testid="rules">
      <div class="bar">
        <h2>{t("Rules")}</h2>
        {draft ? (
          <form
            class="bar"
            onSubmit={(event) => {
              event.preventDefault();
              const id = slug(name);
              if (rules.some((rule) => rule.name === id) && !confirm(t("Replace the rule {0}?", id))) return;
              void save(id, CLASSES[classes]![1]);
            }}
          >
            <span>{HOW[draft.kind]}</span>
            <input
              value={name}
              onInput={(event) => setName(event.currentTarget.value)}
              placeholder={t("name, such as door")}
              aria-label={t("Name")}
              required
            />
            {draft.kind !== "mask" && (
              <select
                aria-label={t("Of what")}
                value={classes}
                onChange={(event) => setClasses(Number(event.currentTarget.value))}
              >
                {CLASSES.map(([words], index) => (
                  <option value={index}>{words}</option>
                ))}
              </select>
            )}
            <button type="submit" disabled={!enough}>
              {t("Save")}
            </button>
            <button
              type="button"
              disabled={!draft.points.length}
              onClick={() => draw({ ...draft, points: draft.points.slice(0, -1) })}
            >
              {t("Undo a corner")}
            </button>
            <button type="button" onClick={() => draw(null)}>
              {t("Cancel")}
            </button>
          </form>
        ) : (
          <>
            <button class="operators" data-testid="draw-zone" onClick={() => begin("zone")}>
              {t("Draw a zone")}
            </button>
            <button class="operators" data-testid="draw-line" onClick={() => begin("line")}>
              {t("Draw a line")}
            </button>
            <button class="operators" data-testid="draw-mask" onClick={() => begin("mask")}>
              {t("Hide a part")}
            </button>
            {!rules.some((rule) => rule.kind === "blur") && (
              <button
                class="operators"
                data-testid="blur"
                title={t("For viewers. Some are missed: where nobody may be seen, hide a part.")}
                onClick={() => void blur()}
              >
                {t("Blur people and vehicles")}
              </button>
            )}
          </>
        )}
      </div>
      {trouble && (
        <p ref={refused} class="trouble" role="alert">
          {trouble}
        </p>
      )}
      <ul>
        {rules.map((rule) => (
          <li key={rule.name}>
            <b>{rule.name}</b> <span>{NAMES[rule.kind] ?? rule.kind}</span>
            <span data-testid={`count-${rule.name}`}>{today(rule, counts)}</span>
            {session.user && rule.kind === "zone" && (
              <button
                onClick={() =>
                  openDialog(
                    t("New rule"),
                    <RuleForm rule={{ name: rule.name, cameras: [camera], zones: [rule.name] }} />,
                  )
                }
              >
                {t("Notify me")}
              </button>
            )}
            <button
              class="quiet operators"
              aria-label={t("Remove {0}", rule.name)}
              onClick={attempt(async () => (await confirmRemoval(camera, rule)) && remove(rule.name))}
            >
              {t("Remove")}
            </button>
          </li>
        ))}
      </ul>
    </section>
  );
}

/** The question names the notification rules that wait for a zone. */
async function confirmRemoval(camera: string, { name, kind }: Rule): Promise<boolean> {
  const zones = kind === "zone" ? (await api("list_zones", {})).items : [];
  const { rules = [], other_rules = 0 } = zones.find((zone) => zone.camera === camera && zone.name === name) ?? {};
  const names = [...rules, ...(other_rules ? [t("{0} of other people", other_rules)] : [])];
  const question = t("Remove {0}?", name);
  if (!names.length) return confirm(question);
  return confirm(`${question}\n\n${t("These notification rules no longer fire for it: {0}.", names.join(", "))}`);
}

/** `Today 4 in, 6 out`. */
function today(rule: Rule, counts: Count[]): string {
  if (rule.kind === "mask") return t("not shown to viewers");
  if (rule.hides) return t("viewers see most {0} blurred, not all", rule.hides.join(", "));
  const mine = counts.filter((count) => count.rule === rule.name);
  const sum = (of: Count[]) => of.reduce((all, count) => all + count.hits, 0);
  if (rule.kind !== "line") return t("Today {0}", sum(mine));
  const there = sum(mine.filter((count) => count.direction === "left_to_right"));
  return t("Today {0} in, {1} out", there, sum(mine) - there);
}
