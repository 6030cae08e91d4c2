// Confirms the alert that an answer proposes.
import { useState } from "preact/hooks";
import { api, searchName } from "../api";
import { Field, Form, Values } from "../ui/Form";
import { shownZone } from "../format";
import { Plan } from "../operations";
import { describeAlert } from "./planParts";
import { isOperator, useCameraName, useShared } from "../session";
import { t } from "../i18n";

export function AlertProposal({ plan, onCreated }: { plan: Plan; onCreated: () => void }) {
  const { session } = useShared();
  const name = searchName(describeAlert(plan, useCameraName()));
  const [result, setResult] = useState("");
  if (!isOperator(session) || !session.all_cameras)
    return <p class="dim">{t("Only an operator of all cameras can create this alert.")}</p>;
  const create = async ({ text }: Values) => {
    const { rule } = await api("create_alert", { name: text("name"), plan, timezone: shownZone() });
    setResult(rule ? t("You get a message for each new match.") : t("Matches appear here. For messages, sign in as a person."));
    onCreated();
  };
  return (
    <div class="proposal" aria-live="polite">
      {result ? (
        <p class="confirmed">
          <b>{t("The alert is on.")}</b> {result}
        </p>
      ) : (
        <Form submit={t("Create alert")} onSubmit={create}>
          <Field name="name" label={t("Name")} initial={name} required />
        </Form>
      )}
    </div>
  );
}
