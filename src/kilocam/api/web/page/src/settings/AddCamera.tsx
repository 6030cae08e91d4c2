// Adds cameras: find them or type an address, test them, then name them.
import { useState } from "preact/hooks";
import { ApiError, api } from "../api";
import { Login, LoginFields } from "./CameraFields";
import { openDialog } from "../ui/Dialog";
import { DiscoverCameras } from "./DiscoverCameras";
import { Field, Form, Values, plain } from "../ui/Form";
import { Address, NameCameras, NewCamera, previous } from "./NameCameras";
import { SiteField } from "./cameras/SiteField";
import { useCameraName } from "../session";
import { useLoad } from "../ui/useLoad";
import { t } from "../i18n";

export const addCamera = (): void => openDialog(t("Add a camera"), <AddCamera />);

/** The login that was typed into an address. The server never sends it back. */
function loginIn(url: string): Login {
  const [, user, password = ""] = /^(?:\w+:\/\/)?([^:/]*)(?::(.*))?@/.exec(url) ?? [];
  const decode = (text: string) => {
    try {
      return decodeURIComponent(text);
    } catch {
      return text; // a bare percent sign
    }
  };
  return user ? { user: decode(user), password: decode(password) } : {};
}

/** What the fields say now. `untested` is the address to store without a test. */
function typedAddress({ text }: Values) {
  const [url, brand] = [text("url").trim(), text("brand")];
  const login = { user: text("user"), password: text("password") };
  const whole = { url: url.includes("://") ? url : `rtsp://${url}`, ...login };
  const hasPath = /:\/\/[^/]+\/./.test(whole.url);
  // Without a path or a brand, the address of the stream is still unknown.
  const isKnown = hasPath ? !url.endsWith("/device_service") : brand || url.includes("://");
  const untested: Address | undefined = isKnown ? { ...whole, brand: hasPath ? "" : brand } : undefined;
  return { url, brand, login, whole, untested };
}

function AddCamera() {
  const [isDiscovering, setDiscovering] = useState(false);
  const [tested, setTested] = useState<NewCamera>();
  const [hasFailed, setFailed] = useState(false);
  const [site, setSite] = useState("");
  const brands = useLoad(() => api("list_brands", {})).data?.items ?? [];
  const nameOf = useCameraName();
  const test = async (values: Values) => {
    const { url, brand, login, whole, untested } = typedAddress(values);
    previous.brand = brand;
    if (values.has("anyway")) {
      if (!untested) throw ApiError.at("url", t("Type the whole address of the stream, or choose the brand."));
      return setTested({ address: untested });
    }
    try {
      const found = await api("find_streams", { url, brand, site, ...login });
      const [same] = found.same_as;
      if (same)
        throw ApiError.at("url", t("This camera is here already, as “{0}”. Check the address.", nameOf(same)));
      setTested({ address: found.searched ? { url: found.url, ...login, ...loginIn(url) } : whole, found });
    } catch (error) {
      setFailed(!!untested);
      throw error;
    }
  };
  if (tested) return <NameCameras cameras={[tested]} site={site} />;
  if (isDiscovering) return <DiscoverCameras site={site} onBack={() => setDiscovering(false)} />;
  return (
    <Form
      submit={t("Test the camera")}
      onSubmit={test}
      beside={hasFailed && <button name="anyway">{t("Add it anyway")}</button>}
    >
      <SiteField site={site} onSite={setSite} />
      <div class="bar">
        <button type="button" onClick={() => setDiscovering(true)}>
          {t("Find cameras in the network")}
        </button>
      </div>
      <Field
        name="url"
        label={t("Address")}
        inputMode="url"
        placeholder="192.168.1.10"
        hint={t("The camera's IP address is enough. The address of a stream works, too.")}
        required
      />
      <Field
        name="brand"
        label={t("Brand")}
        options={[["", t("Find it out")], ...plain(brands)]}
        initial={previous.brand}
      />
      <LoginFields {...previous} />
    </Form>
  );
}
