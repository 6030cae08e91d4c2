// The cameras whose events notify nobody. Home Assistant can switch them, too.
import { BellOff } from "lucide-preact";
import { api, iso } from "../api";
import { announce, openDialog } from "../ui/Dialog";
import { cameraOptions, Choices, Field, Form, Option, Trouble, Values } from "../ui/Form";
import { IconButton } from "../ui/IconButton";
import { formatWhen } from "../format";
import { isOperator, useCameraName, useShared } from "../session";
import { useLoad } from "../ui/useLoad";
import { t } from "../i18n";

/** Others change the mode and the muted cameras, so the page asks again. */
export const SWITCHES_EVERY_MS = 10_000;
const HOURS: Option[] = [
  ["1", t("For an hour")],
  ["4", t("For four hours")],
  ["24", t("For a day")],
  ["168", t("For a week")],
  ["", t("Until somebody ends it")],
];

export function MutedCameras() {
  const { session, cameras } = useShared();
  const nameOf = useCameraName();
  const { data, trouble, reload } = useLoad(() => api("list_muted_cameras", {}), [], SWITCHES_EVERY_MS);
  const muted = data?.items ?? [];
  const describe = (id: string, end = data?.until[id]) =>
    end ? t("{0} until {1}", nameOf(id), formatWhen(Date.parse(end))) : nameOf(id);
  const save = async ({ all, text }: Values) => {
    const chosen = all("cameras");
    const until = text("hours") ? iso(Date.now() + Number(text("hours")) * 3_600_000) : null;
    for (const id of chosen) if (!muted.includes(id)) await api("mute_camera", { id, until });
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
        <Field name="hours" label={t("Mute the added cameras")} options={HOURS} />
      </Form>,
    );
  return (
    <div class="bar">
      {data && isOperator(session) && <IconButton icon={BellOff} label={t("Mute cameras")} onClick={choose} showLabel />}
      {!!muted.length && <b>{t("Muted for everybody: {0}", muted.map((id) => describe(id)).join("; "))}</b>}
      <Trouble text={trouble} />
    </div>
  );
}
