// What an alert does beside its message: it calls a webhook, and turns a camera.
import { useState } from "preact/hooks";
import { api } from "../api";
import { Check, Field, Option, Trouble, Values, cameraOptions } from "../ui/Form";
import { NotificationRuleOut, PresetTurn } from "../operations";
import { operates, useShared } from "../session";
import { useLoad } from "../ui/useLoad";
import { t } from "../i18n";

export const readActions = ({ text }: Values) => ({
  webhook: text("webhook").trim() || (text("keep_webhook") ? null : ""),
  turn: text("turn") ? { camera: text("turn"), preset: text("preset") } : null,
});

export const describeActions = ({ webhook_host, turn }: NotificationRuleOut, nameOf: (id: string) => string) => [
  ...(turn ? [t("Turns {0} to “{1}”", nameOf(turn.camera), turn.name || turn.preset)] : []),
  ...(webhook_host ? [t("Calls the webhook at {0}", webhook_host)] : []),
];

export function ActionFields({ webhook_host, turn }: Partial<NotificationRuleOut>) {
  const { session, cameras } = useShared();
  const [camera, setCamera] = useState(turn?.camera ?? "");
  // Only a site knows whether its cameras have ONVIF.
  const turnable = cameras.filter(
    ({ id, url, onvif_url }) =>
      id === turn?.camera || (operates(session, id) && (onvif_url || url?.startsWith("site:"))),
  );
  if (!turnable.length && !webhook_host && session.role !== "admin") return null;
  return (
    <details open={!!(turn || webhook_host)}>
      <summary>{t("Actions")}</summary>
      {!!turnable.length && (
        <Field
          name="turn"
          label={t("Turn a camera")}
          options={[["", t("No camera")], ...cameraOptions(turnable)]}
          initial={camera}
          onValue={setCamera}
        />
      )}
      {camera && <PresetField key={camera} camera={camera} saved={camera === turn?.camera ? turn : undefined} />}
      {webhook_host && <Check name="keep_webhook" label={t("Calls the webhook at {0}", webhook_host)} initial />}
      {session.role === "admin" && (
        <Field
          name="webhook"
          label={webhook_host ? t("Call another webhook instead") : t("Call a webhook")}
          hint={t("An address such as https://host/path. It gets each message as JSON.")}
        />
      )}
    </details>
  );
}

/** The saved position stays a choice while its camera does not answer. */
function PresetField({ camera, saved }: { camera: string; saved?: PresetTurn }) {
  const { data, trouble } = useLoad(() => api("list_presets", { id: camera }));
  const presets = [...(saved ? [saved] : []), ...(data?.items ?? [])];
  const options: Option[] = [...new Map(presets.map(({ preset, name }) => [preset, name || preset]))];
  const isEmpty = data && !options.length;
  return (
    <>
      {!!options.length && <Field name="preset" label={t("To the position")} options={options} />}
      <Trouble text={isEmpty ? t("This camera has no stored position. Save one in its live view.") : trouble} />
    </>
  );
}
