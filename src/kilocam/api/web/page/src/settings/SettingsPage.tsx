// The settings that the user's role allows.
import * as icons from "lucide-preact";
import { AccountSettings } from "../account/AccountSettings";
import { AuditLog } from "./AuditLog";
import { CameraSettings } from "./CameraSettings";
import { EventAddressSettings } from "./programs/EventAddressSettings";
import { IconButton } from "../ui/IconButton";
import { MachineSettings } from "./MachineSettings";
import { ModelSettings } from "./ModelSettings";
import { OutputSettings } from "./programs/OutputSettings";
import { PHONE, useMedia } from "../ui/useMedia";
import { PeopleSettings } from "./PeopleSettings";
import { PhoneSettings } from "./PhoneSettings";
import { KnownNames } from "../people/KnownNames";
import { PrivacySettings } from "./PrivacySettings";
import { FORMS, FormName } from "./server/words";
import { ServerForm, ServerSettings } from "./server/ServerSettings";
import { ServerLog } from "./server/ServerLog";
import { StorageSettings } from "./StorageSettings";
import { TimeZoneSettings } from "./TimeZoneSettings";
import { SessionOut } from "../operations";
import { TokenSettings } from "./programs/TokenSettings";
import { isOperator, ownsInstallation, useShared } from "../session";
import { t } from "../i18n";
import "./settings.css";

function partsFor(session: SessionOut) {
  const [operates, isAdmin, managesAll] = [isOperator(session), session.role === "admin", !!session.manages_installation];
  const parts = [
    ["cameras", t("Cameras"), icons.Cctv, CameraSettings, operates],
    ["storage", t("Storage"), icons.HardDrive, StorageSettings, operates],
    ["names", t("Known people"), icons.ScanFace, KnownNames, operates],
    ["models", t("Models"), icons.ScanEye, ModelSettings, isAdmin && ownsInstallation(session)],
    ["server", t("Server"), icons.Server, ServerSettings, managesAll],
    ["people", t("Users"), icons.Users, PeopleSettings, isAdmin],
    ["privacy", t("Privacy"), icons.EyeOff, PrivacySettings, isAdmin],
    ["time", t("Time zone"), icons.Clock, TimeZoneSettings, isAdmin],
    ["outputs", t("Outputs"), icons.Webhook, OutputSettings, isAdmin],
    ["tokens", t("Tokens"), icons.KeyRound, TokenSettings, isAdmin],
    ["doorbells", t("Doorbells"), icons.BellRing, EventAddressSettings, isAdmin],
    ["machines", t("Machines"), icons.Network, MachineSettings, managesAll],
    ["log", t("Log"), icons.Logs, ServerLog, managesAll],
    ["audit", t("Audit log"), icons.ScrollText, AuditLog, isAdmin],
    ["account", t("My account"), icons.CircleUser, AccountSettings, true],
    ["phone", t("Phone"), icons.Smartphone, PhoneSettings, true],
  ] as const;
  return parts.flatMap(([id, title, Icon, Content, allowed]) => (allowed ? [{ id, title, Icon, Content }] : []));
}

/** A phone shows either the list or one part. */
export function SettingsPage({ part }: { part: string }) {
  const { session } = useShared();
  const isPhone = useMedia(PHONE);
  const parts = partsFor(session);
  const form = session.manages_installation && Object.hasOwn(FORMS, part) ? (part as FormName) : undefined;
  const wanted = form ? "server" : part;
  const shown = parts.find(({ id }) => id === wanted) ?? (isPhone ? undefined : parts[0]);
  return (
    <div class="settings">
      {!shown && <h1>{t("Settings")}</h1>}
      {!(isPhone && shown) && (
        <nav class="settings-list" aria-label={t("Settings")}>
          {parts.map(({ id, title, Icon }) => (
            <a key={id} href={`#/settings/${id}`} aria-current={id === shown?.id && "page"}>
              <Icon aria-hidden="true" />
              {title}
            </a>
          ))}
          <a href="#/health">
            <icons.HeartPulse aria-hidden="true" />
            {t("Health")}
          </a>
          <small data-testid="version">Kilocam {session.version}</small>
        </nav>
      )}
      {shown && (
        <section class="form settings-part" key="part">
          <div class="bar">
            {form && <IconButton icon={icons.ChevronLeft} label={shown.title} href="#/settings/server" />}
            {isPhone && !form && <IconButton icon={icons.ChevronLeft} label={t("All settings")} href="#/settings" />}
            <h1>{form ? FORMS[form].title : shown.title}</h1>
          </div>
          {form ? <ServerForm key={form} name={form} /> : <shown.Content />}
        </section>
      )}
    </div>
  );
}
