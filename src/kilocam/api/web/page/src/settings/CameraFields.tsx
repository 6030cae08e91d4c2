// Fields that the forms for new and for existing cameras share.
import { Field, Option, Values } from "../ui/Form";
import { CameraOut, Operations } from "../operations";
import { t } from "../i18n";

export const GroupsField = ({ initial }: { initial?: string }) => (
  <Field
    name="groups"
    label={t("Groups")}
    initial={initial}
    hint={t("Such as the site or the floor. Separate several with commas.")}
  />
);

export const KeepField = (props: { initial?: string; hint?: string; onValue?: (value: string) => void }) => (
  <Field
    name="keep"
    label={t("Days to keep footage")}
    inputMode="decimal"
    placeholder={t("Default")}
    {...props}
  />
);

/** A number alone means days. */
export const keepOf = (text: string): string | null =>
  text.trim().replace(",", ".").replace(/\d$/, "$&d") || null;

export type Login = { user?: string; password?: string };

export const LoginFields = ({ user, password }: Login) => (
  <>
    <Field name="user" label={t("User of the camera")} autocomplete="off" initial={user} />
    <Field
      name="password"
      label={t("Password of the camera")}
      type="password"
      autocomplete="new-password"
      initial={password}
    />
  </>
);

export const ON_OFF: Option[] = [
  ["true", t("On")],
  ["false", t("Off")],
];
const RECORD: Option[] = [
  ["main", t("Main stream: sharp")],
  ["sub", t("Sub stream: needs less space")],
  ["both", t("Both streams")],
];
const TRANSPORT: Option[] = [
  ["auto", t("Find out what works")],
  ["tcp", "TCP"],
  ["udp", "UDP"],
  ["http", t("Tunnel in HTTP")],
  ["websocket", t("Tunnel in WebSocket")],
];
const CAMERA_EVENTS: Option[] = [
  ["add", t("Add them to Kilocam's detections")],
  ["trigger", t("Analyse only when the camera detects something")],
  ["replace", t("Use them instead of Kilocam's detections")],
  ["off", t("Ignore them")],
];
const ROTATION: Option[] = [
  ["0", t("Not at all")],
  ["90", t("90° clockwise")],
  ["180", "180°"],
  ["270", t("90° anticlockwise")],
];
const SWITCHES = ["fill_gaps", "health", "ocr", "speech"] as const;
const TEXTS = ["detect_url", "record", "transport", "onvif_url", "camera_events"] as const;
const NAMES = [...TEXTS, "rotation", ...SWITCHES] as const;
type Options = Pick<Operations["add_camera"][0], (typeof NAMES)[number]>;

export const NEW_OPTIONS = {
  rotation: "0",
  record: "main",
  transport: "auto",
  camera_events: "add",
  ...Object.fromEntries(SWITCHES.map((name) => [name, "true"])),
};

export const optionTexts = (camera: CameraOut): Record<string, string> =>
  Object.fromEntries(NAMES.map((name) => [name, String(camera[name])]));

/** The options that the form has. */
export function optionsOf(values: Values): Options {
  const valueOf = (name: string) => {
    const text = values.text(name).trim();
    if (name === "rotation") return text && Number(text);
    return SWITCHES.some((each) => each === name) ? text === "true" : text;
  };
  return Object.fromEntries(NAMES.filter((name) => values.has(name)).map((name) => [name, valueOf(name)]));
}

/** A list to choose from that also has the present value, which is empty for several cameras. */
export function choiceOf(name: string, options: Option[], value = "") {
  const all = options.some(([each]) => each === value) ? options : [[value, value] as const, ...options];
  return { name, initial: value, options: all };
}

type OptionProps = { initial: Record<string, string>; single: boolean };

export function OptionFields({ initial, single }: OptionProps) {
  const choice = (name: string, options: Option[]) => choiceOf(name, options, initial[name]);
  return (
    <details>
      <summary>{t("Streams and functions")}</summary>
      <Field
        label={t("Turn the picture")}
        hint={t("People are found only in an upright picture. Masks, zones and lines turn with it.")}
        {...choice("rotation", ROTATION)}
      />
      {single && (
        <Field
          name="detect_url"
          label={t("Address of the sub stream")}
          inputMode="url"
          initial={initial.detect_url}
          hint={t("Its smaller picture is cheaper to analyse. It gets the camera's login.")}
        />
      )}
      <Field label={t("Stream to record")} {...choice("record", RECORD)} />
      <Field label={t("Kind of connection")} {...choice("transport", TRANSPORT)} />
      {single && (
        <Field
          name="onvif_url"
          label={t("ONVIF address")}
          inputMode="url"
          initial={initial.onvif_url}
          hint={t("The camera's own detections, its SD card and its controls need it.")}
        />
      )}
      <Field label={t("The camera's own detections")} {...choice("camera_events", CAMERA_EVENTS)} />
      <Field label={t("Fetch missing footage from its SD card")} {...choice("fill_gaps", ON_OFF)} />
      <Field label={t("Report trouble, such as a covered lens")} {...choice("health", ON_OFF)} />
      <Field label={t("Read text in the picture")} {...choice("ocr", ON_OFF)} />
      <Field label={t("Write down what is said")} {...choice("speech", ON_OFF)} />
    </details>
  );
}
