// What a camera says about itself over ONVIF, and whether its own detections arrive.
import { api } from "../api";
import { Pending, Trouble } from "../ui/Form";
import { DeviceOut } from "../operations";
import { useLoad } from "../ui/useLoad";
import { t } from "../i18n";

const RENEW_MS = 3000;
const CLOCK_TOLERANCE_S = 2;

const ABILITIES: Record<string, string> = {
  events: t("own detections"),
  ptz: t("pan, tilt and zoom"),
  replay: t("SD card"),
};
const ANALYSIS: Record<NonNullable<DeviceOut["analysis"]>, string> = {
  usual: t("The camera's detections become events."),
  triggered: t("Kilocam detects objects only around the camera's detections."),
  replaced: t("The camera's detections replace those of Kilocam."),
  fallback: t("The camera has not reported a detector yet. Until it does, Kilocam detects objects as usual."),
};

function clockWords(offset: number): string {
  if (Math.abs(offset) <= CLOCK_TOLERANCE_S) return t("Its clock is right.");
  const seconds = Math.round(Math.abs(offset));
  return offset > 0 ? t("Its clock is {0} s ahead.", seconds) : t("Its clock is {0} s behind.", seconds);
}

function detectionWords({ subscribed, analysis = "usual" }: DeviceOut): string {
  if (subscribed) return ANALYSIS[analysis];
  return analysis === "fallback" ? t("The camera's detections do not arrive, so Kilocam detects objects as usual.") : "";
}

export function DeviceStatus({ camera }: { camera: string }) {
  const { data, trouble } = useLoad(() => api("get_device", { id: camera }), [camera], RENEW_MS);
  if (!data) return <Pending trouble={trouble} />;
  if (data.state === "off") return null;
  const name = [data.manufacturer, data.model].filter(Boolean).join(" ");
  const abilities = (data.features ?? []).flatMap((each) => ABILITIES[each] ?? []);
  const sentences = [
    name && `${name}${data.firmware ? `, ${t("firmware {0}", data.firmware)}` : ""}.`,
    abilities.length > 0 && t("It offers: {0}.", abilities.join("; ")),
    typeof data.clock_offset_s === "number" && clockWords(data.clock_offset_s),
    data.state === "connecting" && t("Connecting to its ONVIF service…"),
    detectionWords(data),
  ];
  return (
    <div data-testid="device">
      <p class="dim">{sentences.filter(Boolean).join(" ")}</p>
      {data.state !== "connecting" && <Trouble text={data.problem ?? ""} />}
    </div>
  );
}
