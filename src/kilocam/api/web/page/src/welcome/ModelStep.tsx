// The step of the first run that offers the larger models. They download while the user goes on.
import { useState } from "preact/hooks";
import { api } from "../api";
import { ANSWERED } from "../settings/ModelOffer";
import { ChangeLimits, LANGUAGE_MODEL, MachineState, PURPOSES, RENEW_MS, isOffered, mayChange } from "../settings/ModelSettings";
import { Form, Pending, toggled } from "../ui/Form";
import type { StepProps } from "./WelcomePage";
import { formatBytes } from "../format";
import { useLoad } from "../ui/useLoad";
import { t } from "../i18n";

const OPTIONAL = ["whisper-base", LANGUAGE_MODEL];

export function ModelStep({ next, beside }: StepProps) {
  const { data, trouble } = useLoad(() => api("list_model_catalogue", {}), [], RENEW_MS);
  const [unwanted, setUnwanted] = useState(OPTIONAL);
  if (!data) return <Pending trouble={trouble} />;
  const models = data.items.filter(({ name, is_own }) => !is_own && (isOffered(name) || OPTIONAL.includes(name)));
  const open = models.filter((each) => ["available", "failed"].includes(each.state) && mayChange(data, each));
  const wanted = open.filter(({ name }) => !unwanted.includes(name));
  const bytes = wanted.reduce((sum, model) => sum + model.download_bytes, 0);
  const download = async () => {
    for (const { name } of wanted) await api("add_model", { name });
    localStorage.setItem(ANSWERED, "answered");
    location.assign(next);
  };
  return (
    <Form submit={bytes ? t("Download {0}", formatBytes(bytes)) : t("Continue")} onSubmit={download} beside={beside}>
      <p>{t("Kilocam downloads each model from its makers. Your pictures stay here, and recording goes on.")}</p>
      <ChangeLimits catalogue={data} />
      {models.map((model) => (
        <label key={model.name} class="check">
          <input
            type="checkbox"
            checked={wanted.includes(model) || model.state.startsWith("install")}
            disabled={!open.includes(model)}
            onChange={() => setUnwanted(toggled(unwanted, model.name))}
          />
          <span class="row-text">
            {PURPOSES[model.name] ?? model.purpose}
            <small>{[model.name, formatBytes(model.download_bytes), model.licence].join(" · ")}</small>
            {model.state !== "available" &&
              model.machines.map((here) => <MachineState key={here.machine} {...{ model, here }} said="" />)}
          </span>
        </label>
      ))}
    </Form>
  );
}
