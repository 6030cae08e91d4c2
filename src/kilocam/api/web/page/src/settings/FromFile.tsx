// Marks a value that the page cannot change, because the settings file or the environment has it.
import { Lock } from "lucide-preact";
import { t } from "../i18n";

export const FromFile = ({ setting, isVariable }: { setting?: string; isVariable?: boolean }) => (
  <small class="from-file">
    <Lock aria-hidden="true" />
    {!setting
      ? t("From the settings file")
      : isVariable
        ? t("The variable {0} decides this. Remove it to choose it here.", `KILOCAM_${setting.replace(".", "__").toUpperCase()}`)
        : t("The settings file decides this. Remove {0} there to choose it here.", setting)}
  </small>
);
