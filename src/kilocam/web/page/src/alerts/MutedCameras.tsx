// The cameras whose events notify nobody. Home Assistant can switch them, too.
import { BellOff } from "lucide-preact";
import { api } from "../api";
import { announce, openDialog } from "../ui/Dialog";
import { cameraOptions, Choices, Form, Trouble, Values } from "../ui/Form";
import { IconButton } from "../ui/IconButton";
import { isOperator, useCameraName, useShared } from "../session";
import { useLoad } from "../ui/useLoad";
import { t } from "../i18n";

/** Others change the mode and the muted cameras, so the page asks again. */
export const SWITCHES_EVERY_MS = 10_000;

export function MutedCameras() {
  const { session, cameras } = useShared();
  const nameOf = useCameraName();
  const { data, trouble, reload } = useLoad(() => api("list_muted_cameras", {}), [], SWITCHES_EVERY_MS);
  const muted = data?.items ?? [];
  const save = async ({ all }: Values) => {
    const chosen = all("cameras");
    for (const id of chosen) if (!muted.includes(id)) await api("mute_camera", { id });
    for (const id of muted) if (!chosen.includes(id)) await api("unmute_camera", { id });
    reload();
    announce(t("Change saved"));
  };
  const choose = () =>
    openDialog(
      t("Mute cameras"),
      <Form submit={t("Save")} onSubmit={save}>
        <p>{t("Nobody gets messages about what a muted camera sees. It still records, and its faults are reported.")}</p>
        <Choices name="cameras" label={t("Cameras")} options={cameraOptions(cameras)} initial={muted} />
      </Form>,
    );
  return (
    <div class="bar">
      {data && isOperator(session) && <IconButton icon={BellOff} label={t("Mute cameras")} onClick={choose} showLabel />}
      {!!muted.length && <b>{t("Muted for everybody: {0}", muted.map(nameOf).join(", "))}</b>}
      <Trouble text={trouble} />
    </div>
  );
}
