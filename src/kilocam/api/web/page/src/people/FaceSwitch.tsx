// The cameras that recognise faces, the notice that switching on needs, and the missing model.
import { useState } from "preact/hooks";
import { ApiError, api } from "../api";
import { formatBytes, formatWhen } from "../format";
import { t } from "../i18n";
import { FaceSettingsOut } from "../operations";
import { runOperation } from "../operations/runOperation";
import { ownsInstallation, useCameraName, useShared } from "../session";
import { ChangeLimits, MachineState, RENEW_MS, mayChange } from "../settings/ModelSettings";
import { announce, attempt, openDialog } from "../ui/Dialog";
import { Check, Choices, Form, Trouble, Values, cameraOptions } from "../ui/Form";
import { useLoad } from "../ui/useLoad";
import { forgetFaceCameras, withWaitingSites } from "./NameButton";

const MODEL = "faces";
type Given = { settings: FaceSettingsOut; reload: () => void };

export function FaceSwitch({ settings, reload }: Given) {
  const { session } = useShared();
  const nameOf = useCameraName();
  const { cameras, central_cameras: central } = settings;
  const isAdmin = session.role === "admin";
  const open = () => openDialog(t("Recognise faces"), <SwitchForm {...{ settings, reload }} />);
  return (
    <>
      <div class="face-switch" data-testid="face-switch">
        <span>
          {cameras.length ? t("Faces are recognised at: {0}.", cameras.map(nameOf).join(", ")) : t("Off. An administrator can switch it on for chosen cameras.")}{" "}
          {!!central.length && t("The central server has switched it on for: {0}.", central.map(nameOf).join(", "))}
        </span>
        {isAdmin && <button onClick={open}>{t("Choose cameras")}</button>}
      </div>
      {!!(cameras.length + central.length) && !settings.has_model && (
        <>
          <Trouble text={t("The model “faces” is missing, so nobody is recognised yet.")} />
          {isAdmin && ownsInstallation(session) && <MissingModel />}
        </>
      )}
    </>
  );
}

function MissingModel() {
  const { data, reload } = useLoad(() => api("list_model_catalogue", {}), [], RENEW_MS);
  const model = data?.items.find(({ name }) => name === MODEL);
  if (!data || !model) return null;
  const add = () => new Promise((begun, refused) => runOperation("add_model", { name: MODEL }, begun).catch(refused)).then(reload);
  return (
    <div class="face-switch">
      <ChangeLimits catalogue={data} />
      {mayChange(data, model) && model.state !== "installing" && (
        <button class="main" onClick={attempt(add)}>
          {t("Download {0}", formatBytes(model.download_bytes))}
        </button>
      )}
      {model.state !== "available" && model.machines.map((here) => <MachineState key={here.machine} {...{ model, here }} said="" />)}
    </div>
  );
}

function SwitchForm({ settings, reload }: Given) {
  const { cameras } = useShared();
  const [chosen, setChosen] = useState(settings.cameras);
  const addsCamera = chosen.some((id) => !settings.cameras.includes(id));
  const save = async (values: Values) => {
    if (addsCamera && !values.has("accept")) throw new ApiError(422, t("Accept the notice first."));
    const saved = await api("set_face_settings", {
      cameras: chosen,
      accept_notice: values.has("accept"),
      viewers_see_names: values.has("viewers"),
      outputs_get_names: values.has("outputs"),
    });
    forgetFaceCameras();
    reload();
    announce(withWaitingSites(t("Saved."), saved));
  };
  return (
    <Form submit={t("Save")} onSubmit={save}>
      <Choices name="cameras" label={t("Cameras")} options={cameraOptions(cameras)} initial={settings.cameras} onValue={setChosen} />
      <Check name="viewers" label={t("Viewers see names too, not only operators")} initial={settings.viewers_see_names} />
      <Check name="outputs" label={t("Outputs and Home Assistant get names")} initial={settings.outputs_get_names} />
      <p class="face-notice">{settings.notice}</p>
      {addsCamera || !settings.accepted_at ? (
        <Check name="accept" label={t("I have read this, and may recognise faces at these cameras")} />
      ) : (
        <small>{t("Accepted by {0}: {1}", settings.accepted_by, formatWhen(Date.parse(settings.accepted_at)))}</small>
      )}
    </Form>
  );
}
