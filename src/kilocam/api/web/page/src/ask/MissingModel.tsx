// Adds the model that an answer lacks.
import { useEffect, useState } from "preact/hooks";
import { api } from "../api";
import { attempt } from "../ui/Dialog";
import { Trouble } from "../ui/Form";
import { formatBytes } from "../format";
import { ChangeLimits, LANGUAGE_MODEL, MachineState, RENEW_MS, mayChange } from "../settings/ModelSettings";
import { useShared } from "../session";
import { useLoad } from "../ui/useLoad";
import { t } from "../i18n";

type Props = { name: string; askAgain: () => void };

export function MissingModel(props: Props) {
  if (useShared().session.role === "admin") return <ModelDownload {...props} />;
  return <p class="dim">{t("An administrator can add the model {0}.", props.name)}</p>;
}

function ModelDownload({ name, askAgain }: Props) {
  const [isAdding, setAdding] = useState(false);
  const { data, trouble, reload } = useLoad(() => api("list_model_catalogue", {}), [isAdding], isAdding ? RENEW_MS : 0);
  const model = data?.items.find((each) => each.name === name);
  useEffect(() => {
    if (model?.state === "installing") setAdding(true);
    if (model?.state === "installed" && isAdding) askAgain();
  }, [model?.state]);
  if (!data || !model) return <Trouble text={trouble} />;
  const size = formatBytes(model.download_bytes);
  const add = async () => {
    await api("add_model", { name });
    setAdding(true);
    reload();
  };
  return (
    <div class="bar" data-testid="missing-model">
      <ChangeLimits catalogue={data} />
      {mayChange(data, model) && ["available", "failed"].includes(model.state) && (
        <button class="main" onClick={attempt(add)}>
          {name === LANGUAGE_MODEL ? t("Add the language model ({0})", size) : t("Add {0} ({1})", name, size)}
        </button>
      )}
      {name === LANGUAGE_MODEL && <small>{t("It understands more ways to ask. It runs here, so your questions stay here.")}</small>}
      {model.state !== "available" &&
        model.machines.map((here) => <MachineState key={here.machine} {...{ model, here }} said="" />)}
      {model.state === "installed" && <button onClick={askAgain}>{t("Ask again")}</button>}
    </div>
  );
}
