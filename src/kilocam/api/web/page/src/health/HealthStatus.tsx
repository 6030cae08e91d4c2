// The link in the top bar that says whether all is well. It has no number: the bell has the one counter.
import { PHONE, useMedia } from "../ui/useMedia";
import { STATE_ICONS, useBriefHealth, verdictOf } from "./useHealth";
import { t } from "../i18n";
import "./health.css";

export function HealthStatus() {
  const isPhone = useMedia(PHONE);
  const [state, text] = verdictOf(useBriefHealth());
  const Icon = STATE_ICONS[state];
  return (
    <a
      href="#/health"
      class="button with-icon health-status"
      data-health={state}
      data-testid="health-status"
      aria-label={state === "problems" ? `${t("Needs attention")}: ${text}` : text}
      title={t("Health")}
    >
      <Icon aria-hidden="true" />
      {!isPhone && (state === "problems" ? t("Needs attention") : text)}
    </a>
  );
}
