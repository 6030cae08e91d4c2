// Saved layouts, and cameras on a site plan.
import { useState } from "preact/hooks";
import { Activity, Cctv, Film, TriangleAlert, VideoOff } from "lucide-preact";
import { ApiError, Camera, api, urlOf } from "../api";
import { announce, attempt } from "../ui/Dialog";
import { Check, Choices, Field, Form, Values, cameraOptions, newId } from "../ui/Form";
import { faultText, faultsOf, isImported, isRecording } from "./cameraState";
import { titleOf } from "../health/problemText";
import { LayoutOut } from "../operations";
import { isOperator, useShared } from "../session";
import { t } from "../i18n";

const MAX_PLAN_BYTES = 2 << 20;
export const ARROWS: Record<string, [number, number]> = {
  ArrowLeft: [-0.02, 0],
  ArrowRight: [0.02, 0],
  ArrowUp: [0, -0.02],
  ArrowDown: [0, 0.02],
};
export const fraction = (value: number): number => Math.round(Math.min(1, Math.max(0, value)) * 1e4) / 1e4;

const putAgain = ({ has_plan: _, ...layout }: LayoutOut) => api("put_layout", layout);

type FormProps = { layout?: LayoutOut; shown: string[]; show: (id: string) => void };

export function LayoutForm({ layout, shown, show }: FormProps) {
  const { session, cameras } = useShared();
  const [id] = useState(layout?.id ?? newId);
  const undo = layout && (() => putAgain(layout).then(() => show(id)));
  const save = async (values: Values) => {
    const { text, all } = values;
    const plan = values.get("file") as File | null;
    if (plan && plan.size > MAX_PLAN_BYTES)
      throw ApiError.at("file", t("This picture is larger than 2 MB. Make it smaller."));
    if (!all("cameras").length) throw new Error(t("Choose at least one camera."));
    await api("put_layout", {
      id,
      name: text("name"),
      cameras: all("cameras"),
      shared: !!text("shared"),
      positions: layout?.positions,
    });
    if (plan?.size) await api("put_plan", { id, body: plan });
    show(id);
    announce(t("Change saved"), plan?.size ? undefined : undo);
  };
  const remove = async ({ name, has_plan }: LayoutOut) => {
    if (has_plan && !confirm(t("Remove {0}?", name))) return;
    await api("remove_layout", { id });
    show("");
    announce(t("{0} was removed", name), has_plan ? undefined : undo);
  };
  return (
    <Form
      submit={t("Save")}
      onSubmit={save}
      beside={
        layout && (
          <button type="button" onClick={attempt(() => remove(layout))}>
            {t("Remove")}
          </button>
        )
      }
    >
      <Field name="name" label={t("Name")} initial={layout?.name} required />
      <Choices
        name="cameras"
        label={t("Cameras, in the order in which you choose them")}
        options={cameraOptions(cameras)}
        initial={layout?.cameras ?? shown}
      />
      {isOperator(session) && (
        <Check name="shared" label={t("Share it with all users")} initial={layout?.shared} />
      )}
      {isOperator(session) && (
        <Field
          name="file"
          label={t("Site plan, if you have one")}
          type="file"
          accept="image/png,image/jpeg"
        />
      )}
    </Form>
  );
}

type PinProps = { camera: Camera; isActive: boolean; style: Record<string, string> };

function CameraPin({ camera, isActive, style }: PinProps) {
  const [fault] = faultsOf(camera);
  const state = fault ? "fault" : !isRecording(camera) ? "idle" : isActive ? "active" : "fine";
  const Icon = { fault: TriangleAlert, idle: isImported(camera) ? Film : VideoOff, active: Activity, fine: Cctv }[state];
  return (
    <a style={style} class="button with-icon" data-state={state} href={`#/camera/${camera.id}`}>
      <Icon aria-hidden="true" />
      {camera.name} {fault && <b title={faultText(fault)}>{titleOf(fault.kind)}</b>}
    </a>
  );
}

type PlanProps = { layout: LayoutOut; cameras: Camera[]; active: string[]; reload: () => void };

export function SitePlan({ layout, cameras, active, reload }: PlanProps) {
  const [draft, setDraft] = useState<LayoutOut["positions"]>();
  const [chosen, setChosen] = useState("");
  const positions = draft ?? layout.positions ?? {};
  // Cameras without a place wait along the left edge.
  const placeOf = (id: string) =>
    positions[id] ?? [0.02, (layout.cameras.indexOf(id) + 0.5) / layout.cameras.length];
  const move = (id: string, x: number, y: number) =>
    setDraft({ ...positions, [id]: [fraction(x), fraction(y)] });
  const save = async () => {
    await putAgain({ ...layout, positions }).then(reload);
    setDraft(undefined);
    announce(t("Change saved"), () => putAgain(layout).then(reload));
  };
  return (
    <div class="wall-plan">
      <div class="plan">
        <img
          src={urlOf("get_plan", { id: layout.id })}
          alt={t("Site plan")}
          onClick={({ offsetX, offsetY, currentTarget: { width, height } }) =>
            draft && chosen && move(chosen, offsetX / width, offsetY / height)
          }
        />
        {cameras.map((camera) => {
          const { id, name } = camera;
          const [x = 0, y = 0] = placeOf(id);
          const style = { left: `${100 * x}%`, top: `${100 * y}%`, translate: `${-100 * x}% ${-100 * y}%` };
          const pressed = (event: KeyboardEvent) => {
            const step = ARROWS[event.key];
            if (!step) return;
            event.preventDefault();
            move(id, x + step[0], y + step[1]);
          };
          return draft ? (
            <button
              key={id}
              style={style}
              aria-pressed={id === chosen}
              onClick={() => setChosen(id)}
              onKeyDown={pressed}
            >
              {name}
            </button>
          ) : (
            <CameraPin key={id} {...{ camera, style }} isActive={active.includes(id)} />
          );
        })}
      </div>
      <div class="bar operators">
        {draft ? (
          <button class="main" onClick={attempt(save)}>
            {t("Save")}
          </button>
        ) : (
          <button onClick={() => setDraft(positions)}>{t("Place the cameras")}</button>
        )}
        {draft && <small>{t("Choose a camera, then click on its place or use the arrow keys.")}</small>}
      </div>
    </div>
  );
}
