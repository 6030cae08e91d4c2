// The machines of the installation: their load and problems; drain, resume and remove them.
import { api } from "../api";
import { announce, attempt } from "../ui/Dialog";
import { Pending, Trouble } from "../ui/Form";
import { formatMoment } from "../format";
import { MachineOut } from "../operations";
import { useLoad } from "../ui/useLoad";
import { t } from "../i18n";
import "./machines.css";

const RENEW_MS = 2000;

const STATES: Record<MachineOut["state"], string> = {
  running: t("Running"),
  draining: t("Handing its cameras and footage over"),
  drained: t("Drained, can be stopped"),
  refused: t("Refused"),
  away: t("Not reachable"),
};

const factsOf = (machine: MachineOut): string =>
  [
    machine.away_since && t("since {0}", formatMoment(Date.parse(machine.away_since))),
    machine.recorders > 0 &&
      machine.state !== "away" &&
      t("records {0} of {1} cameras", String(machine.recording), String(machine.cameras)),
    machine.roles.join(", "),
    machine.labels.join(", "),
    machine.address,
  ]
    .filter(Boolean)
    .join(" · ");

export function MachineSettings() {
  const { data, trouble, reload } = useLoad(() => api("list_machines", {}), [], RENEW_MS);
  const machines = data?.items ?? [];
  return (
    <>
      {(trouble || !data) && <Pending trouble={trouble} />}
      {data?.problems.map((text) => <Trouble key={text} text={text} />)}
      <ul class="rows machines">
        {machines.map((machine) => (
          <li key={machine.name} data-testid="machine">
            <b>{machine.name}</b>
            <span class={`state ${["away", "refused"].includes(machine.state) ? "bad" : ""}`}>
              {STATES[machine.state]}
            </span>
            <small class="spread">{factsOf(machine)}</small>
            <Action {...{ machine, reload }} isAlone={machines.length === 1} />
            {machine.problems.map((text) => (
              <p key={text} class="trouble">
                {text}
              </p>
            ))}
          </li>
        ))}
      </ul>
    </>
  );
}

function Action({ machine, isAlone, reload }: { machine: MachineOut; isAlone: boolean; reload: () => void }) {
  const { name } = machine;
  const resume = () => api("resume_machine", { name }).then(reload);
  const drain = async () => {
    await api("drain_machine", { name }).then(reload);
    announce(t("The cameras of {0} move to other machines", name), resume);
  };
  const remove = async () => {
    const question = t("Remove {0}? Footage that only this machine has becomes a gap.", name);
    if (!confirm(`${question}\n\n${machine.uncopied}`.trim())) return;
    await api("remove_machine", { name, force: Boolean(machine.uncopied) }).then(reload);
    announce(t("{0} was removed", name));
  };
  const button = (label: string, action: () => Promise<unknown>) => (
    <button aria-label={`${label}: ${name}`} onClick={attempt(action)}>
      {label}
    </button>
  );
  if (machine.state === "away") return button(t("Remove"), remove);
  if (machine.drain) return button(t("Record again"), resume);
  return machine.state === "running" && machine.recorders > 0 && !isAlone
    ? button(t("Drain"), drain)
    : null;
}
