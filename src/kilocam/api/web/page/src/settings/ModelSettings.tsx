// The models that come from their makers: their state on each machine; add and remove them.
import { api } from "../api";
import { announce, attempt } from "../ui/Dialog";
import { Pending, Trouble } from "../ui/Form";
import { formatBytes } from "../format";
import { CatalogueModelList, CatalogueModelOut, MachineModelOut } from "../operations";
import { runOperation } from "../operations/runOperation";
import { useLoad } from "../ui/useLoad";
import { t } from "../i18n";
import { AddDetector } from "./AddDetector";
import "./models.css";

export const RENEW_MS = 1000;
export const LANGUAGE_MODEL = "smollm2-1.7b";
const LARGE_DETECTOR = "yolox-s";
const PROBLEM_MS = 5000;

const STATES: Record<MachineModelOut["state"], string> = {
  available: t("Not installed"),
  installing: t("Checking"),
  installed: t("Installed"),
  failed: t("Failed"),
};
const STEPS: Record<string, string> = {
  downloading: t("Downloading"),
  reconnecting: t("Reconnecting"),
  converting: t("Converting"),
  trying: t("Trying it on a known sample"),
};
/** The server's texts are English; a model that is missing here shows them. */
export const PURPOSES: Record<string, string> = {
  "yolox-nano": t("Finds people, vehicles and animals; better than the built-in detector."),
  [LARGE_DETECTOR]: t("A larger detector than yolox-nano, for a machine with CPU time to spare."),
  "detr-resnet-50": t("Takes a second look at motion without an object; finds more people at night."),
  "siglip2-base": t("Searches by description, and finds the same person on other cameras."),
  faces: t("Tells enrolled people from strangers, at the cameras that you choose."),
  "smolvlm-256m": t("Checks pictures for questions and alerts, such as a worker without a helmet."),
  "smolvlm2-500m": t("Describes incidents, and checks pictures in place of smolvlm-256m."),
  [LANGUAGE_MODEL]: t("A language model: reads questions that are put in unusual words."),
  "whisper-base": t("Transcribes speech, and recognises speech in other languages."),
  "whisper-tiny": t("Transcribes speech in half the time of whisper-base, with more mistakes."),
  "whisper-small": t("Transcribes speech better than whisper-base, in three times the time."),
  "ssdlite-mobilenet-v2": t("The built-in detector with 32 bits, for NVIDIA cards."),
  "ssdlite-mobilenet-v2-int8": t("The built-in detector. It finds what to blur, and stands in for yolox-nano."),
  "likeness-mobilenet-v2": t("Finds similar events, and searches by picture."),
  "ppocr-v6-small": t("Reads text and number plates."),
  yamnet: t("Recognises sounds, such as sirens, smoke alarms and barking."),
};
/** The first run does not offer models that come with Kilocam, or replace each other.
 * The language model is larger than all others together, so it is chosen by itself.
 * That of faces is offered once they are switched on. The larger detector needs a setting. */
export const isOffered = (name: string): boolean => !/^(ssdlite|likeness|ppocr|whisper|yamnet|smollm2|faces|yolox-s)\b/.test(name);

export function ModelSettings() {
  const { data, trouble, reload } = useLoad(() => api("list_model_catalogue", {}), [], RENEW_MS);
  const { problem, items: loaded } = useLoad(() => api("list_models", {}), [], PROBLEM_MS).data ?? {};
  const speechModel = loaded?.find(({ role }) => role === "listener")?.name;
  if (!data) return <Pending trouble={trouble} />;
  const machines = data.items[0]?.machines ?? [];
  const detectorHint = ({ name, state }: CatalogueModelOut) =>
    loaded?.some((each) => each.name === name && ["current", "promoted"].includes(each.role))
      ? t("It detects objects now.")
      : state === "installed" && data.may_change && (
          <a class="link" href="#/settings/detector">
            {t("Choose it as the detector.")}
          </a>
        );
  return (
    <>
      <p class="dim">{t("Each model comes from the source that is shown with it. Your pictures stay here, and recording goes on.")}</p>
      <ChangeLimits catalogue={data} />
      <Trouble text={trouble || problem || ""} />
      <ul class="rows models">
        {data.items.map((model) => (
          <li key={model.name} data-testid="model">
            <div class="spread">
              <b>{model.name}</b>
              <p>
                {model.is_own ? t("Your own detector.") : (PURPOSES[model.name] ?? model.purpose)}{" "}
                {(model.is_own || model.name === LARGE_DETECTOR) && detectorHint(model)}
              </p>
              <small>{factsOf(model)}</small>
            </div>
            {mayChange(data, model) && <Actions {...{ model, reload }} />}
            {model.machines.map((here) => (
              <MachineState key={here.machine} {...{ model, here }} said={problem ?? ""} />
            ))}
          </li>
        ))}
      </ul>
      {data.may_change && machines.length === 1 && !data.read_only_machines.length && <AddDetector onAdded={reload} />}
      <p class="dim">
        {speechModel && t("{0} transcribes speech.", speechModel)}{" "}
        {t("Kilocam uses the best installed speech model, unless you choose another under Server.")}
      </p>
    </>
  );
}

export const mayChange = (catalogue: CatalogueModelList, model: CatalogueModelOut): boolean =>
  catalogue.may_change && model.machines.some(({ machine }) => !catalogue.read_only_machines.includes(machine));

/** Why models cannot be changed here. */
export function ChangeLimits({ catalogue }: { catalogue: CatalogueModelList }) {
  const readOnly = catalogue.read_only_machines;
  return (
    <>
      {!catalogue.may_change && (
        <p>{t("Only the first administrator adds and removes models. On the server, the command “kilocam models” does it too.")}</p>
      )}
      {!!readOnly.length && <p>{t("The folder of models is read-only on {0}.", readOnly.join(", "))}</p>}
    </>
  );
}

const factsOf = (model: CatalogueModelOut): string =>
  [
    ...(model.is_own ? [] : [t("download {0}", formatBytes(model.download_bytes))]),
    t("on disk {0}", formatBytes(model.installed_bytes)),
    model.licence === "not stated" ? t("licence not stated") : model.licence,
    ...new Set(model.machines.map(({ source }) => source)),
  ].join(" · ");

export function MachineState({ model, here, said }: { model: CatalogueModelOut; here: MachineModelOut; said: string }) {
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
      {here.state === "failed" && !said.includes(here.problem) && <p class="trouble">{here.problem}</p>}
    </div>
  );
}

function Actions({ model, reload }: { model: CatalogueModelOut; reload: () => void }) {
  const { name, state } = model;
  // Once it has begun, the row shows the progress and the failure of each machine.
  const add = () => new Promise((begun, refused) => runOperation("add_model", { name }, begun).catch(refused)).then(reload);
  const stop = () => api("remove_model", { name }).then(reload);
  const remove = async () => {
    const question = model.is_own
      ? t("Remove {0}? To get it back, you need its file.", name)
      : t("Remove {0}? To get it back, Kilocam downloads {1}.", name, formatBytes(model.download_bytes));
    if (!confirm(question)) return;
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
      {state !== "installed" && !model.is_own && button(state === "failed" ? t("Try again") : t("Add"), add)}
      {(isSomewhere || state === "failed") && button(t("Remove"), isSomewhere ? remove : stop)}
    </>
  );
}
