// The fields of an alert's condition. Rare parts appear when they are set, or added.
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { Plus, X } from "lucide-preact";
import { DEADLINE, Draft } from "./partFields";
import { Field, Option } from "../ui/Form";
import { IconButton } from "../ui/IconButton";
import { Menu } from "../ui/Menu";
import { PARTS, Part, Trigger, isSet, partsBeside, partsFor, triggerOf, without } from "./parts";
import { t } from "../i18n";

const TRIGGERS: Option[] = [
  ["event", t("Something is seen")],
  ["absence", t("Something is not seen")],
  ["health", t("There is a problem")],
  ["search", t("A saved search finds something")],
];

/** Only the parts stay that both triggers have. */
function withTrigger(alert: Draft, trigger: Trigger): Draft {
  const [before, after] = [partsFor(triggerOf(alert)), partsFor(trigger)];
  const kept = without(alert, before.filter((part) => !after.includes(part)));
  return trigger === "absence" ? { ...kept, trigger: "event", absence: DEADLINE } : { ...kept, trigger };
}

export function ConditionFields({ alert, setAlert }: { alert: Draft; setAlert: (alert: Draft) => void }) {
  const frame = useRef<HTMLDivElement>(null);
  const [added, setAdded] = useState(() => PARTS.filter((part) => part.label && isSet(part, alert)));
  const [newest, setNewest] = useState<{ part: Part; count: number }>();
  const possible = partsFor(triggerOf(alert));
  const subject = added.find((part) => part.allows && possible.includes(part));
  const offered = partsBeside(subject, possible, alert);
  const optional = added.filter((part) => part !== subject && offered.includes(part));
  const shown = [...(subject ? [subject] : []), ...offered.filter(({ label }) => !label), ...optional];
  const add = (part: Part) => {
    setAlert({ ...alert, ...part.start?.(alert) });
    setAdded([...added, part]);
    setNewest({ part, count: (newest?.count ?? 0) + 1 });
  };
  const remove = (part: Part) => {
    setAlert({ ...without(alert, [part]), ...(part === subject && { classes: ["person"] }) });
    setAdded(added.filter((each) => each !== part));
    frame.current!.querySelector<HTMLElement>(".menu button")!.focus(); // the focused button goes
  };
  useLayoutEffect(() => {
    const part = [...frame.current!.querySelectorAll(".optional-part")].at(newest?.part === subject ? 0 : -1);
    if (newest) part!.querySelector<HTMLElement>("input, select, textarea, button")!.focus();
  }, [newest]);
  return (
    <div ref={frame} class="form">
      <Field
        name="trigger"
        label={t("Send a message when")}
        options={TRIGGERS}
        initial={triggerOf(alert)}
        onValue={(trigger) => setAlert(withTrigger(alert, trigger as Trigger))}
      />
      {shown.map((part) => (
        // A part that is added can change others, so all fields then start again from the alert.
        <div key={`${part.names} ${newest?.count} ${!subject}`} class={part.label ? "form optional-part" : "form part"}>
          <part.Fields alert={alert} change={(fields) => setAlert({ ...alert, ...fields })} />
          {part.label && <IconButton icon={X} label={`${t("Remove")}: ${part.label}`} onClick={() => remove(part)} />}
        </div>
      ))}
      <Menu icon={Plus} label={t("Add a condition")} showLabel>
        {offered
          .filter((part) => !shown.includes(part))
          .map((part) => (
            <button key={part.label} type="button" onClick={() => add(part)}>
              {part.label}
            </button>
          ))}
      </Menu>
    </div>
  );
}
