// The cameras whose events notify nobody. Home Assistant can switch them, too.
import { useState } from "preact/hooks";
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
const UNCHANGED = "unchanged";

/** The chosen cameras, and a length for those that are added and for those that are muted already. */
function MuteChoices({ options, muted }: { options: readonly Option[]; muted: string[] }) {
  const [chosen, setChosen] = useState(muted);
  const staying = chosen.filter((id) => muted.includes(id)).length;
  return (
    <>
      <Choices name="cameras" label={t("Cameras")} options={options} initial={muted} onValue={setChosen} />
      {(!muted.length || chosen.length > staying) && <Field key="added" name="hours" label={t("Mute the added cameras")} options={HOURS} />}
      {!!staying && (
        <Field key="staying" name="new-hours" label={t("Cameras that are muted already")} options={[[UNCHANGED, t("Keep their time")], ...HOURS]} />
      )}
    </>
  );
}

export function MutedCameras() {
  const { session, cameras } = useShared();
  const nameOf = useCameraName();
  const { data, trouble, reload } = useLoad(() => api("list_muted_cameras", {}), [], SWITCHES_EVERY_MS);
  const muted = data?.items ?? [];
  const describe = (id: string, end = data?.until[id]) =>
    end ? t("{0} until {1}", nameOf(id), formatWhen(Date.parse(end))) : nameOf(id);
  const save = async ({ all, text }: Values) => {
    const chosen = all("cameras");
    for (const id of chosen) {
      const hours = text(muted.includes(id) ? "new-hours" : "hours");
      if (hours !== UNCHANGED) await api("mute_camera", { id, until: hours ? iso(Date.now() + Number(hours) * 3_600_000) : null });
    }
    for (const id of muted) if (!chosen.includes(id)) await api("unmute_camera", { id });
    reload();
    announce(t("Change saved"));
  };
  const choose = () =>
    openDialog(
      t("Mute cameras"),
      <Form submit={t("Save")} onSubmit={save}>
        <p>{t("Nobody gets messages about what a muted camera sees. It still records, and its faults are reported.")}</p>
        <MuteChoices options={cameraOptions(cameras)} muted={muted} />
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
