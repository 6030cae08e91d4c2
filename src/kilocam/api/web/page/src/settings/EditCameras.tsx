// Changes one camera or many, with undo.
import { useRef } from "preact/hooks";
import { ApiError, api } from "../api";
import {
  GroupsField,
  KeepField,
  LoginFields,
  ON_OFF,
  OptionFields,
  choiceOf,
  keepOf,
  optionTexts,
  optionsOf,
} from "./CameraFields";
import { announce, attempt } from "../ui/Dialog";
import { Field, Form, Option, Pending, Values } from "../ui/Form";
import { CameraOut, Operations } from "../operations";
import { useShared } from "../session";
import { CardFills } from "./CardFills";
import { FilterFields, limitsOf, limitsText } from "./FilterFields";
import { siteRefusal } from "./cameras/SiteField";
import { useLoad } from "../ui/useLoad";
import { confirmLoss, confirmSiteLoss } from "./footageLoss";
import { RestreamAddresses, StreamCosts } from "./StreamCosts";
import { t } from "../i18n";
import { DeviceStatus } from "./DeviceStatus";
import { isImported } from "../live/cameraState";

type Change = Omit<Operations["change_camera"][0], "id">;
const WEIGHTS: Option[] = [
  ["0.5", t("Less often than others")],
  ["1", t("As often as others")],
  ["3", t("More often than others")],
];
const CLASSES: Option[] = [
  [",", t("Default")],
  ["person", t("People")],
  ["person,vehicle", t("People and vehicles")],
  ["person,vehicle,animal", t("People, vehicles and animals")],
  ["person,vehicle,cycle,animal,bag", t("All but unknown things")],
];

const textsOf = (camera: CameraOut): Record<string, string> => ({
  name: camera.name,
  url: camera.url,
  groups: camera.groups.join(", "),
  labels: camera.labels.join(", "),
  classes: camera.classes.join() || ",", // an empty text would mean "unchanged"
  keep: camera.keep?.replace(/d$/, "") ?? "",
  weight: String(camera.weight),
  enabled: String(camera.enabled),
  min_score: limitsText(camera.min_score),
  min_area: limitsText(camera.min_area),
  ...optionTexts(camera),
});

/** Only the fields that differ from `initial`. */
function changeOf(values: Values, initial: Record<string, string>): Change {
  const { text, list } = values;
  const all: Change = {
    name: text("name"),
    url: text("url").trim(),
    user: text("user"),
    password: text("password"),
    groups: list("groups"),
    labels: list("labels"),
    classes: list("classes"),
    keep: keepOf(text("keep")),
    weight: Number(text("weight")),
    enabled: text("enabled") === "true",
    min_score: limitsOf(list("min_score")),
    min_area: limitsOf(list("min_area")),
    ...optionsOf(values),
  };
  const changed = Object.entries(all).filter(
    ([name]) => values.has(name) && text(name) !== (initial[name] ?? ""),
  );
  return { ...Object.fromEntries(changed), ...(all.user || all.password ? { url: all.url } : {}) };
}

const placeOf = (url: string) => /^([^/]*):\/\/(\[[^\]]*\]|[^/:?#]*)/.exec(url.toLowerCase())?.slice(1) ?? [];

/** As the server's `keep_login` decides: it stays for the same host, with the same scheme or its encrypted form. */
function losesLogin({ url, user }: Change, before?: string): boolean {
  if (!url || !before || user || url.includes("@")) return false;
  const [[scheme, host], [oldScheme, oldHost]] = [placeOf(url), placeOf(before)];
  return host !== oldHost || ![oldScheme, `${oldScheme}s`].includes(scheme);
}

/** Its own days and its groups decide how long the footage of a camera stays. */
const retentionChanges = (cameras: CameraOut[], change: Change, valuesOf: (camera: CameraOut) => Change) =>
  "keep" in change || "groups" in change
    ? cameras.map((camera) => ({
        camera: camera.id,
        keep: "keep" in change ? valuesOf(camera).keep : undefined,
        groups: "groups" in change ? valuesOf(camera).groups : undefined,
      }))
    : [];

const restore = ({ id, version, site, url }: CameraOut) =>
  api("restore_camera", { id, version, site: url.startsWith("site:") ? "" : site });

/** Undo only these fields. The server restores an address, because the page lacks its password. */
async function undo(camera: CameraOut, change: Change): Promise<void> {
  const addresses = ["url", "detect_url"];
  if (addresses.some((name) => name in change)) await restore(camera);
  const before = Object.entries(camera).filter(([name]) => name in change && !addresses.includes(name));
  await api("change_camera", { ...Object.fromEntries(before), id: camera.id });
}

const isSetUpAtSite = (camera: CameraOut): boolean => camera.site_allows === "admin";

/** The list lacks the settings that sites keep. */
async function withSiteSettings(cameras: CameraOut[]): Promise<CameraOut[]> {
  const loaded: CameraOut[] = [];
  for (const each of cameras) loaded.push(isSetUpAtSite(each) ? await api("get_camera", { id: each.id }) : each);
  return loaded;
}

export function EditCameras({ cameras }: { cameras: CameraOut[] }) {
  const { data, trouble } = useLoad(() => withSiteSettings(cameras));
  const shown = cameras.some(isSetUpAtSite) ? data : cameras;
  if (shown) return <CameraForm cameras={shown} />;
  return <Pending trouble={trouble} />;
}

function CameraForm({ cameras }: { cameras: CameraOut[] }) {
  const { reloadCameras } = useShared();
  const askedFor = useRef<string | undefined>(undefined);
  const single = cameras.length === 1;
  const initial = single ? textsOf(cameras[0]!) : {};
  const declared = cameras.some((camera) => camera.declared);
  const closed = cameras.find(({ site, url }) => site && url.startsWith("site:"));
  const isFixed = declared || !!closed;
  const hasAddress = !cameras.some(isImported);
  const hasStreams = single && hasAddress && !cameras[0]!.url.startsWith("site:");
  // Only its site knows whether a camera has an ONVIF address.
  const hasDevice = single && (!!cameras[0]!.onvif_url || cameras[0]!.site_allows === "operate");
  const forAll = async (action: (camera: CameraOut) => Promise<unknown>) => {
    try {
      for (const camera of cameras) await action(camera);
    } finally {
      reloadCameras();
    }
  };
  const save = async (values: Values) => {
    const change = changeOf(values, initial);
    if (losesLogin(change, initial.url) && askedFor.current !== change.url) {
      askedFor.current = change.url;
      throw ApiError.at("user", t("The stored login is not sent to this address. Type it again, or save again if the camera needs none."));
    }
    const changesSiteKeep = "keep" in change && cameras.some(isSetUpAtSite);
    if (changesSiteKeep) confirmSiteLoss();
    await confirmLoss(retentionChanges(cameras, change, () => change));
    await forAll(({ id, version }) => api("change_camera", { ...change, id, version }));
    announce(t("Change saved"), async () => {
      if (changesSiteKeep) confirmSiteLoss();
      await confirmLoss(retentionChanges(cameras, change, ({ keep, groups }) => ({ keep, groups })));
      await forAll((camera) => undo(camera, change));
    });
  };
  const remove = async () => {
    await forAll(({ id }) => api("remove_camera", { id }));
    announce(t("Removed. The footage stays until it is too old."), () => forAll(restore));
  };
  const choice = (name: string, options: Option[]) => choiceOf(name, options, initial[name]);
  return (
    <Form
      submit={t("Save")}
      onSubmit={save}
      beside={
        !declared && (
          <button type="button" onClick={attempt(remove)}>
            {t("Remove")}
          </button>
        )
      }
    >
      {hasDevice && <DeviceStatus camera={cameras[0]!.id} />}
      {single ? (
        <Field name="name" label={t("Name")} initial={initial.name} required />
      ) : (
        <p>{t("Empty fields stay as they are.")}</p>
      )}
      <GroupsField initial={initial.groups} />
      {!cameras.some(({ url }) => url.startsWith("site:")) && (
        <Field label={t("Objects to detect")} {...choice("classes", CLASSES)} />
      )}
      {closed ? (
        <small>{siteRefusal(closed.site!, closed.site_allows)}</small>
      ) : declared ? (
        <small>{t("For cameras of the settings file, change everything else there.")}</small>
      ) : (
        <>
          <KeepField
            initial={initial.keep}
            hint={t("Older footage is deleted, and undo does not bring it back.")}
          />
          {hasAddress && <Field label={t("Recording")} {...choice("enabled", ON_OFF)} />}
        </>
      )}
      {single && !isFixed && (
        <details>
          <summary>{t("Address and login")}</summary>
          <Field
            name="url"
            label={t("Address")}
            initial={initial.url}
            hint={
              hasAddress
                ? t("The login stays while the host is the same. To change it, type both user and password.")
                : t("It has only imported footage. With an address, Kilocam also records it.")
            }
            required={hasAddress}
          />
          <LoginFields />
        </details>
      )}
      {single && !cameras[0]!.url.startsWith("site:") && (
        <FilterFields camera={cameras[0]!} isFixed={declared} />
      )}
      {!isFixed && <OptionFields initial={initial} single={single} />}
      <details>
        <summary>{t("More settings")}</summary>
        <Field
          name="labels"
          label={t("Labels")}
          initial={initial.labels}
          hint={t("Further words to find a camera by")}
        />
        {hasAddress && !isFixed && <Field label={t("If the machine is overloaded, analyse")} {...choice("weight", WEIGHTS)} />}
      </details>
      {hasStreams && (
        <details>
          <summary>{t("What its streams cost")}</summary>
          <StreamCosts camera={cameras[0]!.id} />
        </details>
      )}
      {hasStreams && <RestreamAddresses camera={cameras[0]!.id} />}
      {hasDevice && <CardFills camera={cameras[0]!.id} />}
    </Form>
  );
}
