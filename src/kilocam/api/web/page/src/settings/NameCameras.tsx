// The last step of adding cameras: see their pictures, and name them.
import { useRef, useState } from "preact/hooks";
import { ApiError, api } from "../api";
import { GroupsField, KeepField, NEW_OPTIONS, OptionFields, keepOf, optionsOf } from "./CameraFields";
import { SameCameraField, sameCameraOf, useRemovedCameras } from "./SameCamera";
import { announce } from "../ui/Dialog";
import { Field, Form, Values } from "../ui/Form";
import { FOR_EVER_DAYS, daysOf, inWords } from "./storage/durations";
import { formatBitrate, formatBytes } from "../format";
import { FoundStreamsOut, Operations, TrackOut } from "../operations";
import { useShared } from "../session";
import { useLoad } from "../ui/useLoad";
import { t } from "../i18n";

export type Address = Operations["probe_camera"][0];
/** `found` is missing for a camera that is added although its test failed. */
export type NewCamera = { address: Address; found?: FoundStreamsOut; name?: string };

/** The login of the last added camera, which the next one often has, too. */
export const previous: Omit<Address, "url"> = {};

const FEATURES: Record<string, string> = {
  events: t("own detections"),
  ptz: t("pan and zoom"),
  talk: t("speaker"),
  card: t("SD card"),
};

/** The usual names of codecs whose names in RTP say little. */
const CODECS: Record<string, string> = {
  h264: "H.264",
  h265: "H.265",
  "mp4v-es": "MPEG-4",
  "mpeg4-generic": "AAC",
  "mp4a-latm": "AAC",
  pcma: "G.711",
  pcmu: "G.711",
};

const facts = ({ codec, width, height, fps, bitrate_bps }: TrackOut): string =>
  [
    CODECS[codec] ?? codec.toUpperCase(),
    width && `${width}×${height}`,
    fps && `${Math.round(fps)} fps`,
    formatBitrate(bitrate_bps),
  ]
    .filter(Boolean)
    .join(" · ");

function Finding({ found }: { found: FoundStreamsOut }) {
  const { picture, tracks, sub_tracks, brand, model, transport, features } = found;
  const sub = sub_tracks.find(({ media }) => media === "video");
  const advice = [...tracks.map((track) => track.advice), ...found.advice].filter(Boolean);
  const device = [`${brand} ${model}`.trim(), transport.toUpperCase(), ...features.map((each) => FEATURES[each])];
  return (
    <>
      {picture && <img class="preview" src={`data:image/jpeg;base64,${picture}`} alt={t("Picture of the camera")} />}
      <p>
        {device.filter(Boolean).join(" · ")}
        {tracks.map((track) => (
          <small class="advice">{facts(track)}</small>
        ))}
        {sub && <small class="advice">{t("Sub stream for analysis: {0}", facts(sub))}</small>}
      </p>
      {!!advice.length && (
        <details open={tracks.some((track) => track.advice) || Math.abs(found.clock_offset_s ?? 0) > 5}>
          <summary>{t("Advice for this camera")}</summary>
          {advice.map((text) => (
            <small class="advice">{text.replaceAll("`", "")}</small>
          ))}
        </details>
      )}
    </>
  );
}

/** Warns if the new cameras do not fit beside the present ones. */
function KeepWithForecast({ bytesPerDay }: { bytesPerDay: number }) {
  const usual = useLoad(() => api("get_default_retention", {})).data?.rule.keep;
  const space = useLoad(() => api("forecast_default_retention", {})).data;
  const [typed, setTyped] = useState("");
  const days = daysOf(keepOf(typed) ?? usual);
  const needed = days < FOR_EVER_DAYS && bytesPerDay ? days * bytesPerDay + (space?.needed_bytes ?? 0) : 0;
  const store = space?.object_store_space;
  const room = store ? store.stored_bytes + store.free_bytes : space && !space.has_object_store ? space.capacity_bytes : 0;
  const hint = [
    bytesPerDay && t("{0} a day", formatBytes(bytesPerDay)),
    usual && `${t("Default")}: ${inWords(usual)}`,
  ];
  return (
    <>
      <KeepField onValue={setTyped} hint={hint.filter(Boolean).join(" · ")} />
      {!!room && needed > room && (
        <p class="warning" role="status">
          {t("That does not fit.")}{" "}
          {t("All cameras would need about {0} of {1}, so old footage will go early.", formatBytes(needed), formatBytes(room))}
        </p>
      )}
    </>
  );
}

type Props = { cameras: NewCamera[]; site: string; failures?: string[] };

/** `failures` has a line for each chosen camera that does not play. */
export function NameCameras({ cameras, site, failures = [] }: Props) {
  const { reloadCameras } = useShared();
  const added = useRef(new Map<number, { id: string; name: string }>()).current; // survives a refusal
  const removed = useRemovedCameras(site);
  const single = cameras.length === 1;
  const fieldOf = (n: number) => (single ? "name" : `name-${n}`);
  const streamsOf = ({ found }: NewCamera) => ({
    detect_url: found?.detect_url ?? "",
    onvif_url: found?.onvif_url ?? "",
  });
  const tracks = cameras.flatMap(({ found }) => found?.tracks ?? []);
  const bytesPerDay = (tracks.reduce((sum, track) => sum + track.bitrate_bps, 0) / 8) * 86_400;
  const add = (camera: NewCamera, n: number, values: Values) =>
    api("add_camera", {
      ...camera.address,
      ...streamsOf(camera),
      ...optionsOf(values),
      ...sameCameraOf(values, n, site),
      site,
      name: values.text(fieldOf(n)),
      groups: values.list("groups"),
      keep: keepOf(values.text("keep")),
    }).catch((error: ApiError) => {
      throw error.status === 409
        ? ApiError.at(fieldOf(n), t("A camera has this name already. Choose another."))
        : error;
    });
  const save = async (values: Values) => {
    try {
      for (const [n, camera] of cameras.entries()) if (!added.has(n)) added.set(n, await add(camera, n, values));
    } finally {
      reloadCameras();
    }
    const { user, password } = cameras[0]!.address;
    Object.assign(previous, { user, password });
    const undo = async () => {
      for (const { id } of added.values()) await api("remove_camera", { id });
      reloadCameras();
    };
    announce(single ? t("{0} was added", added.get(0)!.name) : t("{0} cameras were added", added.size), undo);
  };
  return (
    <Form submit={single ? t("Add the camera") : t("Add {0} cameras", cameras.length)} onSubmit={save}>
      {failures.map((text) => (
        <p class="trouble">{text}</p>
      ))}
      {cameras.map(({ found, name }, n) => (
        <>
          {found && <Finding found={found} />}
          <Field
            name={fieldOf(n)}
            label={single ? t("Name") : t("Name of camera {0}", n + 1)}
            placeholder={t("Front door")}
            initial={name}
            required
          />
          <SameCameraField removed={removed} n={n} />
        </>
      ))}
      <GroupsField />
      {site ? <KeepField hint={t("Empty: the default of the site")} /> : <KeepWithForecast bytesPerDay={bytesPerDay} />}
      <OptionFields initial={{ ...NEW_OPTIONS, ...streamsOf(cameras[0]!) }} single={single} />
    </Form>
  );
}
