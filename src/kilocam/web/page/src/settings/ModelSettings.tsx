// The models that come from their makers: their state on each machine; add and remove them.
import { api } from "../api";
import { announce, attempt } from "../ui/Dialog";
import { Trouble } from "../ui/Form";
import { formatBytes } from "../format";
import { CatalogueModelOut, MachineModelOut } from "../operations";
import { useLoad } from "../ui/useLoad";
import { t } from "../i18n";
import "./models.css";

const RENEW_MS = 1000;
const PROBLEM_MS = 5000;

const STATES: Record<MachineModelOut["state"], string> = {
  available: t("Not installed"),
  installing: t("Checking"),
  installed: t("Installed"),
  failed: t("Failed"),
};
const STEPS: Record<string, string> = {
  downloading: t("Downloading"),
  converting: t("Converting"),
  trying: t("Trying it on a known picture"),
};
/** The server's texts are English; a model that is missing here shows them. */
const PURPOSES: Record<string, string> = {
  "yolox-nano": t("Finds people, vehicles and animals; better than the built-in detector."),
  "detr-resnet-50": t("Takes a second look at motion without an object; finds more people at night."),
  "siglip2-base": t("Searches by description, and finds the same person on other cameras."),
};

export function ModelSettings() {
  const { data, trouble, reload } = useLoad(() => api("list_model_catalogue", {}), [], RENEW_MS);
  const problem = useLoad(async () => (await api("list_models", {})).problem, [], PROBLEM_MS).data;
  if (!data) return <Trouble text={trouble} />;
  const readOnly = data.read_only_machines;
  const mayChange = (model: CatalogueModelOut) =>
    data.may_change && model.machines.some(({ machine }) => !readOnly.includes(machine));
  return (
    <>
      <p class="dim">{t("Kilocam downloads each model from its makers. Your pictures stay here, and recording goes on.")}</p>
      {!data.may_change && (
        <p>{t("To add or remove a model, sign in with the link that `kilocam link` prints, or run `kilocam models`.")}</p>
      )}
      {!!readOnly.length && <p>{t("The folder of models is read-only on {0}.", readOnly.join(", "))}</p>}
      <Trouble text={trouble || problem || ""} />
      <ul class="rows models">
        {data.items.map((model) => (
          <li key={model.name} data-testid="model">
            <div class="spread">
              <b>{model.name}</b>
              <p>{PURPOSES[model.name] ?? model.purpose}</p>
              <small>{factsOf(model)}</small>
            </div>
            {mayChange(model) && <Actions {...{ model, reload }} />}
            {model.machines.map((here) => (
              <MachineState key={here.machine} {...{ model, here }} said={problem ?? ""} />
            ))}
          </li>
        ))}
      </ul>
    </>
  );
}

const factsOf = (model: CatalogueModelOut): string =>
  [
    t("download {0}", formatBytes(model.download_bytes)),
    t("on disk {0}", formatBytes(model.installed_bytes)),
    model.licence,
    ...new Set(model.machines.map(({ source }) => source)),
  ].join(" · ");

function MachineState({ model, here, said }: { model: CatalogueModelOut; here: MachineModelOut; said: string }) {
  const isDownload = here.step === "downloading";
  return (
    <div class="model-state">
      {model.machines.length > 1 && <span>{here.machine}:</span>}
      <span class={`state ${here.state === "failed" ? "bad" : ""}`}>{STEPS[here.step] ?? STATES[here.state]}</span>
      {here.state === "installing" && (
        // Without a value, the bar shows work of unknown length.
        <progress
          key={isDownload}
          aria-label={model.name}
          {...(isDownload && { max: model.download_bytes, value: here.done_bytes })}
        />
      )}
      {isDownload && <small>{Math.floor((100 * here.done_bytes) / model.download_bytes)} %</small>}
      {!said.includes(here.problem) && <p class="trouble">{here.problem}</p>}
    </div>
  );
}

function Actions({ model, reload }: { model: CatalogueModelOut; reload: () => void }) {
  const { name, state } = model;
  const add = () => api("add_model", { name }).then(reload);
  const stop = () => api("remove_model", { name }).then(reload);
  const remove = async () => {
    if (!confirm(t("Remove {0}? To get it back, Kilocam downloads {1}.", name, formatBytes(model.download_bytes)))) return;
    await stop();
    announce(t("{0} was removed", name));
  };
  const button = (label: string, action: () => Promise<unknown>) => (
    <button aria-label={`${label}: ${name}`} onClick={attempt(action)}>
      {label}
    </button>
  );
  const isSomewhere = model.machines.some((each) => each.state === "installed");
  if (state === "installing") return isSomewhere ? button(t("Remove"), remove) : button(t("Cancel"), stop);
  return (
    <>
      {state !== "installed" && button(state === "failed" ? t("Try again") : t("Add"), add)}
      {(isSomewhere || state === "failed") && button(t("Remove"), isSomewhere ? remove : stop)}
    </>
  );
}
