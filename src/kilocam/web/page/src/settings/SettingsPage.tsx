// The settings that the user's role allows.
import { AccountSettings } from "../account/AccountSettings";
import { AuditLog } from "./AuditLog";
import { CameraSettings } from "./CameraSettings";
import { MachineSettings } from "./MachineSettings";
import { ModelSettings } from "./ModelSettings";
import { PeopleSettings } from "./PeopleSettings";
import { PlateSettings } from "./PlateSettings";
import { PrivacySettings } from "./PrivacySettings";
import { StorageSettings } from "./StorageSettings";
import { TimeZoneSettings } from "./TimeZoneSettings";
import { isOperator, ownsInstallation, useShared } from "../session";
import { t } from "../i18n";

export function SettingsPage({ part }: { part: string }) {
  const { session } = useShared();
  const isAdmin = session.role === "admin";
  const parts = [
    { id: "cameras", title: t("Cameras"), Content: CameraSettings, allowed: isOperator(session) },
    { id: "storage", title: t("Storage"), Content: StorageSettings, allowed: isOperator(session) },
    { id: "plates", title: t("Number plates"), Content: PlateSettings, allowed: isOperator(session) },
    // Users belong to a tenant; machines are for the administrator of the installation.
    { id: "machines", title: t("Machines"), Content: MachineSettings, allowed: isAdmin && !session.user },
    { id: "models", title: t("Models"), Content: ModelSettings, allowed: isAdmin && ownsInstallation(session) },
    { id: "people", title: t("People"), Content: PeopleSettings, allowed: isAdmin },
    { id: "privacy", title: t("Privacy"), Content: PrivacySettings, allowed: isAdmin },
    { id: "time", title: t("Time zone"), Content: TimeZoneSettings, allowed: isAdmin },
    { id: "audit", title: t("Audit log"), Content: AuditLog, allowed: isAdmin },
    { id: "account", title: t("My account"), Content: AccountSettings, allowed: true },
  ].filter(({ allowed }) => allowed);
  const shown = parts.find(({ id }) => id === part) ?? parts[0]!;
  return (
    <section class="column">
      <div class="bar">
        <h1 class="spread">{t("Settings")}</h1>
        <span class="dim" data-testid="version">
          Kilocam {session.version}
        </span>
      </div>
      <nav class="tabs" aria-label={t("Settings")}>
        {parts.map(({ id, title }) => (
          <a key={id} href={`#/settings/${id}`} aria-current={id === shown.id && "page"}>
            {title}
          </a>
        ))}
        <a href="#/system">{t("System")}</a>
      </nav>
      <shown.Content />
    </section>
  );
}
