// Marks a value that the page cannot change, because the settings file has it.
import { Lock } from "lucide-preact";
import { t } from "../i18n";

export const FromFile = ({ setting }: { setting?: string }) => (
  <small class="from-file">
    <Lock aria-hidden="true" />
    {setting
      ? t("The settings file decides this. Remove {0} there to choose it here.", setting)
      : t("From the settings file")}
  </small>
);
