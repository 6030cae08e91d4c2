// The outputs that send events to other programs, with their state.
import { Pencil, Plus, Webhook } from "lucide-preact";
import { useState } from "preact/hooks";
import { api } from "../../api";
import { EmptyState } from "../../ui/EmptyState";
import { FromFile } from "../FromFile";
import { IconButton } from "../../ui/IconButton";
import { KINDS, OutputForm } from "./OutputForm";
import { OutputOut, StreamOut } from "../../operations";
import { Pending, Trouble } from "../../ui/Form";
import { className } from "../../ui/classes";
import { formatWhen } from "../../format";
import { attempt, openDialog } from "../../ui/Dialog";
import { useLoad } from "../../ui/useLoad";
import { useOperation } from "../../operations/useOperation";
import { useShared } from "../../session";
import { t } from "../../i18n";

const RENEW_MS = 3000;
const STATES: Record<StreamOut["state"], [text: string, mood: string]> = {
  ok: [t("Delivering"), "good"],
  idle: [t("Nothing to send yet"), ""],
  failing: [t("Failing, tries again"), "bad"],
  stopped: [t("No machine sends it"), "bad"],
};

export function OutputSettings() {
  const { data, trouble, reload } = useLoad(() => api("list_outputs", {}), [], RENEW_MS);
  const hasRegions = useShared().sites?.some((each) => each.events === "stay");
  if (!data) return <Pending trouble={trouble} />;
  const edit = (output?: OutputOut) =>
    openDialog(output?.name ?? t("New output"), <OutputForm {...{ output, reload }} kinds={data.kinds} />);
  const offer = <IconButton icon={Plus} label={t("New output")} class="main" onClick={() => edit()} showLabel />;
  const purpose =
    t("An output sends events to Home Assistant or to another program as they happen.") +
    (hasRegions ? ` ${t("Events of regions stay there. Add their outputs at the region.")}` : "");
  if (!data.items.length)
    return (
      <EmptyState icon={Webhook} title={t("No outputs yet")}>
        <p>{purpose}</p>
        {offer}
      </EmptyState>
    );
  return (
    <>
      <div class="bar">
        <p class="row-text dim">{purpose}</p>
        {offer}
      </div>
      <Trouble text={trouble} />
      <ul class="rows">
        {data.items.map((output) => (
          <li key={output.name} data-testid="output">
            <div class="row-text">
              <b>{output.name}</b>
              <small>{factsOf(output)}</small>
              {output.status && <OutputState status={output.status} reload={reload} />}
            </div>
            {output.in_settings ? (
              <FromFile />
            ) : (
              <IconButton icon={Pencil} label={t("Change {0}", output.name)} onClick={() => edit(output)} />
            )}
          </li>
        ))}
      </ul>
    </>
  );
}

const factsOf = ({ kind, target, alerts, classes = [] }: OutputOut): string =>
  [kind && KINDS[kind]!.title, target, alerts && t("Alerts"), ...classes.map((each) => className(each, 2))]
    .filter(Boolean)
    .join(" · ");

function OutputState({ status, reload }: { status: StreamOut; reload: () => void }) {
  const { name, state, delivered, last_delivered, stored_dead_letters: letters, last_error } = status;
  const [text, mood] = STATES[state];
  const { run, bar } = useOperation(t("Send again"));
  const [outcome, setOutcome] = useState("");
  const resend = attempt(async () => {
    const result = await run("resend_dead_letters", { name }).finally(reload);
    const hidden = result.hidden ? ` ${t("Deleted because of a mask: {0}.", Number(result.hidden))}` : "";
    setOutcome(t("Delivered: {0}. Refused again: {1}.", Number(result.delivered), Number(result.refused)) + hidden);
  });
  return (
    <div class="bar">
      <span class={`state ${mood}`}>
        <i />
        {text}
      </span>
      {last_delivered && <small>{t("Sent: {0}. Last: {1}.", delivered, formatWhen(Date.parse(last_delivered)))}</small>}
      {!!letters && <small>{t("Refused by the receiver: {0}.", letters)}</small>}
      {bar ?? (!!letters && <button onClick={resend}>{t("Send again")}</button>)}
      {!bar && outcome && <small role="status">{outcome}</small>}
      {state === "failing" && <small>{last_error}</small>}
    </div>
  );
}
