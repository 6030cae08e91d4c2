// Finds the cameras of a network, and tests the chosen ones with one login.
import { useState } from "preact/hooks";
import { ApiError, api } from "../api";
import { Login, LoginFields } from "./CameraFields";
import { Field, Form, Trouble, Values } from "../ui/Form";
import { NameCameras, NewCamera, previous } from "./NameCameras";
import { DiscoveredCameraOut } from "../operations";
import { useCameraName } from "../session";
import { useLoad } from "../ui/useLoad";
import { t } from "../i18n";

const PARALLEL_TESTS = 3; // the server runs four

const placeOf = ({ onvif_url }: DiscoveredCameraOut): string => new URL(onvif_url).host;
const titleOf = ({ brand, name, model }: DiscoveredCameraOut): string =>
  (brand || name).includes(model) ? brand || name : `${brand || name} ${model}`.trim();

type Props = { site: string; onBack: () => void };

export function DiscoverCameras({ site, onBack }: Props) {
  const offered = useLoad(() => api("discover_cameras", { site })); // without a network nothing is sent
  const [network, setNetwork] = useState<string>();
  const [devices, setDevices] = useState<DiscoveredCameraOut[]>();
  const search = async ({ text }: Values) => {
    const { items } = await api("discover_cameras", { site, network: text("network") });
    setNetwork(text("network"));
    if (items.length) return setDevices(items);
    throw ApiError.at("network", t("No camera answers here. Switch ONVIF on in the camera, or type its address."));
  };
  const back = (
    <button type="button" onClick={onBack}>
      {t("Type an address")}
    </button>
  );
  if (devices) return <ChooseCameras devices={devices} site={site} onBack={() => setDevices(undefined)} />;
  if (!offered.data)
    return (
      <div class="form">
        <Trouble text={offered.trouble} />
        <div class="bar">{back}</div>
      </div>
    );
  const { networks } = offered.data;
  return (
    <Form submit={t("Search this network")} onSubmit={search} beside={back}>
      <Field
        name="network"
        label={t("Network")}
        initial={network ?? networks[0]}
        placeholder="192.168.1.0/24"
        hint={networks.length ? t("Only this network is searched. The server is in {0}.", networks.join(", ")) : ""}
        required
      />
    </Form>
  );
}

async function testCamera(device: DiscoveredCameraOut, login: Login, site: string): Promise<NewCamera> {
  const found = await api("find_streams", { url: device.onvif_url, onvif: true, site, ...login });
  return { address: { url: found.url, ...login }, found, name: `${titleOf(device)} ${placeOf(device)}`.trim() };
}

function ChooseCameras({ devices, site, onBack }: Props & { devices: DiscoveredCameraOut[] }) {
  const nameOf = useCameraName();
  const [progress, setProgress] = useState("");
  const [tested, setTested] = useState<{ cameras: NewCamera[]; failures: string[] }>();
  const test = async ({ all, text }: Values) => {
    const chosen = devices.filter(({ onvif_url }) => all("camera").includes(onvif_url));
    if (!chosen.length) throw new Error(t("Choose at least one camera."));
    const login = { user: text("user"), password: text("password") };
    const cameras: NewCamera[] = [];
    const failures: string[] = [];
    for (let done = 0; done < chosen.length; ) {
      setProgress(t("Tested: {0} of {1}", done, chosen.length));
      // Cameras lock accounts, so the others get the login only after one has accepted it.
      const batch = chosen.slice(done, done + (cameras.length ? PARALLEL_TESTS : 1));
      const results = await Promise.allSettled(batch.map((device) => testCamera(device, login, site)));
      setProgress("");
      for (const [n, result] of results.entries()) {
        if (result.status === "fulfilled") cameras.push(result.value);
        else if (!cameras.length && result.reason.fields?.[0]?.field === "password") throw result.reason;
        else failures.push(t("{0} is left out: {1}", placeOf(batch[n]!), result.reason.message));
      }
      done += batch.length;
    }
    if (!cameras.length) throw new Error(failures[0]);
    setTested({ cameras, failures });
  };
  if (tested) return <NameCameras {...tested} site={site} />;
  return (
    <Form
      submit={t("Test the chosen cameras")}
      onSubmit={test}
      beside={
        <button type="button" onClick={onBack}>
          {t("Search again")}
        </button>
      }
    >
      <fieldset>
        <legend>{t("Cameras that answer")}</legend>
        <ul class="rows">
          {devices.map((device) => (
            <li key={device.onvif_url}>
              <label class="check">
                <input type="checkbox" name="camera" value={device.onvif_url} defaultChecked={!device.added_as.length} />
                <span>
                  {titleOf(device)}
                  <small class="advice">
                    {placeOf(device)}
                    {!!device.added_as.length && ` · ${t("added as {0}", device.added_as.map(nameOf).join(", "))}`}
                  </small>
                </span>
              </label>
            </li>
          ))}
        </ul>
      </fieldset>
      <LoginFields {...previous} />
      <p role="status">{progress}</p>
    </Form>
  );
}
