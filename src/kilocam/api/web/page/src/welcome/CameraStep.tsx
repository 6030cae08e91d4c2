// The step of the first run that adds cameras, and shows them live.
import { FileInput, FileUp, Plus } from "lucide-preact";
import { addCamera } from "../settings/AddCamera";
import { IconButton } from "../ui/IconButton";
import { importCameras } from "../settings/CameraSettings";
import { importFrigate } from "../settings/cameras/ImportFrigate";
import { LiveVideo } from "../live/LiveView";
import type { StepProps } from "./WelcomePage";
import { useShared } from "../session";
import { t } from "../i18n";

const MAX_SHOWN = 6;

export function CameraStep({ next, beside }: StepProps) {
  const { cameras } = useShared();
  const hasAny = !!cameras.length;
  return (
    <>
      <p>{t("Kilocam finds cameras in your network, or by their address.")}</p>
      {hasAny && (
        <ul class="welcome-cameras">
          {cameras.slice(0, MAX_SHOWN).map(({ id, name }) => (
            <li key={id}>
              <LiveVideo id={id} />
              <b>{name}</b>
            </li>
          ))}
        </ul>
      )}
      {cameras.length > MAX_SHOWN && <small>{t("and {0} more", cameras.length - MAX_SHOWN)}</small>}
      <div class="bar">
        {hasAny && (
          <a class="button main" href={next}>
            {t("Continue")}
          </a>
        )}
        <IconButton
          icon={Plus}
          label={hasAny ? t("Add a camera") : t("Add your first camera")}
          class={hasAny ? "" : "main"}
          onClick={addCamera}
          showLabel
        />
        <IconButton icon={FileInput} label={t("Come from Frigate")} onClick={() => importFrigate()} showLabel />
        <IconButton icon={FileUp} label={t("Import a list")} onClick={importCameras} showLabel />
        {!hasAny && beside}
      </div>
    </>
  );
}
