// Offers the missing models to the administrator of the installation, until that is answered.
import { useState } from "preact/hooks";
import { api } from "../api";
import { announce, attempt } from "../ui/Dialog";
import { formatBytes } from "../format";
import { useShared } from "../session";
import { useLoad } from "../ui/useLoad";
import { t } from "../i18n";
import { isOffered } from "./ModelSettings";
import "./models.css";

export const ANSWERED = "model-offer";

export function ModelOffer() {
  const { session } = useShared();
  const [isAnswered, setAnswered] = useState(() => !!localStorage.getItem(ANSWERED));
  const wanted = !isAnswered && session.role === "admin" && !session.user;
  const { data } = useLoad(async () => (wanted ? await api("list_model_catalogue", {}) : null));
  const missing = data?.items.filter(({ name, state }) => state === "available" && isOffered(name)) ?? [];
  if (!wanted || !data?.may_change || data.read_only_machines.length || !missing.length) return null;
  const close = () => {
    localStorage.setItem(ANSWERED, "answered");
    setAnswered(true);
  };
  const add = async () => {
    for (const { name } of missing) await api("add_model", { name });
    close();
    announce(t("The download has begun. Settings → Models shows its progress."));
  };
  const bytes = missing.reduce((sum, model) => sum + model.download_bytes, 0);
  return (
    <aside class="banner model-offer" data-testid="model-offer">
      <span class="spread">
        {t("With larger models, Kilocam searches by description and sees more at night.")}{" "}
        <a href="#/settings/models">{t("Choose models")}</a>
      </span>
      <button onClick={attempt(add)}>{t("Download {0}", formatBytes(bytes))}</button>
      <button class="quiet" onClick={close}>
        {t("Not now")}
      </button>
    </aside>
  );
}
