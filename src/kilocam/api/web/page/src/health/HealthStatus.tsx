// The link in the top bar that says whether all is well.
import { PHONE, useMedia } from "../ui/useMedia";
import { STATE_ICONS, useBriefHealth, verdictOf } from "./useHealth";
import { t } from "../i18n";
import "./health.css";

export function HealthStatus() {
  const health = useBriefHealth();
  const isPhone = useMedia(PHONE);
  const [state, text] = verdictOf(health);
  const Icon = STATE_ICONS[state];
  return (
    <a
      href="#/health"
      class="button with-icon health-status"
      data-health={state}
      data-testid="health-status"
      aria-label={text}
      title={t("Health")}
    >
      <Icon aria-hidden="true" />
      {isPhone ? health.data?.count || "" : text}
    </a>
  );
}
