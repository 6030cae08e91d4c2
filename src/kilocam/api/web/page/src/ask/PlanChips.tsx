// How a sentence was understood. Each change of a chip asks again.
import { useRef } from "preact/hooks";
import { closeDialog, openDialog } from "../ui/Dialog";
import { Form, Values } from "../ui/Form";
import { Plan } from "../operations";
import { PARTS, Part, changePlan } from "./planParts";
import { useDrawnRules } from "../alerts/places";
import { titleZone, useZoneTitle } from "../rules/useZoneTitle";
import { useCameraName } from "../session";
import { t } from "../i18n";

type Given = {
  plan: Plan;
  words?: string[]; // its English words in the language of the answer
  askPlan: (plan: Plan) => void;
};

export function PlanChips({ plan, words, askPlan }: Given) {
  const zoneTitle = useZoneTitle();
  const rules = plan.further?.rules ?? [];
  const drawn = useDrawnRules({ cameras: plan.cameras }, !!rules.length);
  const titleOf = (name: string, cameras?: string[]) => (rules.includes(name) ? titleZone(drawn, name) : zoneTitle(name, cameras));
  const nameOf = useCameraName();
  const group = useRef<HTMLDivElement>(null);
  const shown = PARTS.filter((part) => part.describe(plan, nameOf));
  const missing = PARTS.filter((part) => !shown.includes(part) && part.Fields && (part.appliesTo?.(plan) ?? true));

  const edit = ({ label, Fields, read }: Part) => {
    const apply = async (values: Values) => {
      askPlan(changePlan(plan, read!(values, plan)));
      closeDialog();
    };
    openDialog(
      label,
      <Form submit={t("Ask again")} onSubmit={apply}>
        {Fields && <Fields plan={plan} />}
      </Form>,
    );
  };
  const remove = (part: Part) => {
    group.current!.querySelector("button")!.focus(); // the focused button goes
    askPlan(changePlan(plan, part.remove!(plan)));
  };
  const add = () =>
    openDialog(
      t("Add a condition"),
      <div class="bar">
        {missing.map((part) => (
          <button key={part.label} onClick={() => edit(part)}>
            {part.label}
          </button>
        ))}
      </div>,
    );

  return (
    <div ref={group} class="bar chips" role="group" aria-label={t("How it was understood")} data-testid="plan">
      {shown.map((part) => {
        const text = part.describe(words?.length ? { ...plan, words } : plan, nameOf, titleOf);
        return (
          <span key={part.label} class="chip">
            {part.Fields ? (
              <button title={part.label} aria-label={`${part.label}: ${text}`} aria-haspopup="dialog" onClick={() => edit(part)}>
                <bdi>{text}</bdi>
              </button>
            ) : (
              <span>{text}</span>
            )}
            {part.remove && (
              <button aria-label={`${t("Remove")}: ${part.label}`} onClick={() => remove(part)}>
                ×
              </button>
            )}
          </span>
        );
      })}
      {!!missing.length && (
        <button class="add" aria-haspopup="dialog" onClick={add}>
          + {t("Add a condition")}
        </button>
      )}
    </div>
  );
}
