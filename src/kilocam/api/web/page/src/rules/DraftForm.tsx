// Name and values of the rule that is being drawn or changed.
import { useLayoutEffect, useRef } from "preact/hooks";
import { ArrowLeftRight, Eraser } from "lucide-preact";
import { ApiError, api } from "../api";
import { BLURRED, KINDS, PARCEL_CLASS, Rule, hidesParts, kindOf } from "./kinds";
import { Choices, Field, Form, Option, Values } from "../ui/Form";
import { DRAWING_KEYS } from "./RulesOverlay";
import { Draft, Rules } from "./useRules";
import { WeekFields } from "../ui/WeekFields";
import { IconButton } from "../ui/IconButton";
import { chooseName, clockOf, rangesOfRule, readDefinition, sidesOf } from "./definition";
import { className } from "../ui/classes";
import { forgetZones } from "./useZoneTitle";
import { removeCorner } from "./drawing";
import { slug } from "../format";
import { t } from "../i18n";

type Given = Rules & { camera: string; draft: Draft };
const USUAL_CLASS: Record<string, string> = { loitering: "person", crowd: "person", speed: "vehicle" };

async function store(values: Values, { camera, draft, rules, draw, reload }: Given): Promise<void> {
  const definition = readDefinition(values, draft);
  const wanted = values.text("title");
  const same = rules.find(({ name, title }) => name !== draft.rule?.name && slug(title) === slug(wanted));
  if (same && draft.rule) throw ApiError.at("title", t("Another rule has this name."));
  if (same && !confirm(t("Replace the rule {0}?", same.title))) return;
  const name = (draft.rule ?? same)?.name ?? chooseName(wanted, rules);
  const { kind, polygon, classes, schedule, title } = definition;
  if (kind !== "ignore") await api("put_rule", { ...definition, kind, id: camera, name });
  else await api("put_ignored_area", { id: camera, name, title, polygon: polygon!, classes, schedule });
  forgetZones();
  reload();
  draw(null);
}

export function DraftForm(given: Given) {
  const { kind, rule, classes } = given.draft;
  const { icon: Icon, name, how, shape } = kindOf(rule ?? given.draft);
  const frame = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => void (shape || frame.current!.querySelector("input")!.focus()), []);
  const showRefusal = () => frame.current?.querySelector(".trouble")?.scrollIntoView({ block: "nearest" });
  const save = (values: Values) => store(values, given).finally(() => requestAnimationFrame(showRefusal));
  return (
    <div ref={frame} class="rule-draft">
      <p>
        <Icon aria-hidden="true" /> <b>{name}</b> ·{" "}
        {rule && shape ? t("Drag a corner, or the whole shape") : how}
      </p>
      <Form submit={t("Save")} onSubmit={save} beside={<Tools {...given} />}>
        <div class="rule-fields">
          <Field name="title" label={t("Name")} initial={rule?.title ?? (shape && !classes ? "" : name)} required />
          {!hidesParts(kind) && <ClassField {...given.draft} />}
          <KindFields {...given.draft} rules={given.rules} />
        </div>
        {kind === "blur" && (
          <Choices
            name="hides"
            label={t("Of what")}
            options={BLURRED}
            initial={rule?.hides ?? ["people", "vehicles"]}
          />
        )}
        {!hidesParts(kind) && <Times rule={rule} />}
      </Form>
      {shape && <p class="keys">{DRAWING_KEYS}</p>}
    </div>
  );
}

function Tools({ draft, draw }: Given) {
  const { kind, points } = draft;
  return (
    <>
      <button type="button" onClick={() => draw(null)}>
        {t("Cancel")}
      </button>
      {!!points.length && (
        <IconButton
          icon={Eraser}
          label={t("Remove the chosen corner")}
          onClick={() => draw(removeCorner(draft))}
        />
      )}
      {kind === "line" && points.length === 2 && (
        <IconButton
          icon={ArrowLeftRight}
          label={t("Swap in and out")}
          onClick={() => draw({ ...draft, points: [...points].reverse() })}
        />
      )}
    </>
  );
}

function ClassField({ kind, rule, classes }: Draft) {
  const initial = rule ? (rule.classes ?? []).join() : (classes?.join() ?? USUAL_CLASS[kind] ?? "");
  const parcels = kind === "zone" || kind === "ignore" ? [PARCEL_CLASS] : [];
  const any = kind === "left_object" ? className("bag", 2) : t("Any object");
  const options = [...new Set(["", "person", "vehicle", "person,vehicle", "animal", "unknown", ...parcels, initial])].map(
    (value): Option => [value, value ? value.split(",").map((each) => className(each, 2)).join(", ") : any],
  );
  return <Field name="classes" label={t("Of what")} {...{ options, initial }} />;
}

function KindFields({ kind, rule, rules }: Draft & { rules: Rule[] }) {
  const zones = rules.filter((each) => each.kind === "zone").map(({ name, title }): Option => [name, title]);
  const [width, length] = sidesOf(rule?.ground);
  const number = (name: string, label: string, value: unknown, min: number, max: number, step = "any") => (
    <Field type="number" initial={String(value ?? "")} {...{ name, label, min, max, step }} required />
  );
  const seconds = (most: number) => number("seconds", t("For at least (s)"), rule?.seconds ?? 60, 1, most);
  return (
    <>
      {KINDS[kind].needsZone && (
        <Field name="zone" label={t("Zone")} options={zones} initial={rule?.zone ?? undefined} />
      )}
      {kind === "loitering" && seconds(86_400)}
      {kind === "crowd" && number("count", t("At least this many"), rule?.count ?? 5, 2, 1000, "1")}
      {kind === "left_object" && [
        seconds(600),
        number("reach", t("Nobody within (body widths)"), rule?.reach ?? 3, 0, 100),
      ]}
      {kind === "speed" && [
        number("width", t("Corner {0} to {1} (m)", 1, 2), width, 0.05, 100_000),
        number("length", t("Corner {0} to {1} (m)", 2, 3), length, 0.05, 100_000),
        number("above_kmh", t("Faster than (km/h)"), rule?.above_kmh ?? 30, 0, 1000),
      ]}
    </>
  );
}

function Times({ rule }: { rule?: Rule }) {
  return (
    <details open={!!rule?.schedule?.hours?.length}>
      <summary>{t("Only at certain times")}</summary>
      <WeekFields initial={rangesOfRule(rule?.schedule)} zone={clockOf(rule?.schedule)} />
    </details>
  );
}
