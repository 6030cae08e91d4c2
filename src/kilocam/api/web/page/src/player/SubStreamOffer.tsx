// Offers to find the sub stream of a camera whose large main stream is analysed.
import { useState } from "preact/hooks";
import { Camera, api } from "../api";
import { announce } from "../ui/Dialog";
import { SubStreamOut } from "../operations";
import { isOperator, useShared } from "../session";
import { useLoad } from "../ui/useLoad";
import { t } from "../i18n";
import "./subStreamOffer.css";

const MIN_MAIN_WIDTH = 1280; // a sub stream saves little beside a smaller one
const RENEW_MS = 10_000; // a new camera has no stored footage yet, which tells its size

export function SubStreamOffer({ camera }: { camera: Camera }) {
  const { session, reloadCameras } = useShared();
  const { id, url = "", detect_url, declared, status } = camera;
  const key = `sub-stream-offer ${session.tenant} ${id}`;
  const [isDeclined, setDeclined] = useState(() => !!localStorage.getItem(key));
  const [isUsed, setUsed] = useState(false);
  const [isBusy, setBusy] = useState(false);
  const [result, setResult] = useState<SubStreamOut | null>(null);
  const lacksOne = /^rtsps?:/i.test(url) && !detect_url && status.state === "recording";
  const wanted = lacksOne && isOperator(session) && !isDeclined && !isUsed;
  const load = async () => (wanted ? await api("get_streams", { id }) : null);
  const { data } = useLoad(load, [wanted], (streams) => (streams?.items[0]?.width ? 0 : RENEW_MS));
  if (!wanted || (data?.items[0]?.width ?? 0) < MIN_MAIN_WIDTH) return null;

  const undo = async () => {
    await api("change_camera", { id, detect_url: "" });
    setUsed(false);
    reloadCameras();
  };
  const search = (use: "never" | "always") => {
    setBusy(true);
    api("find_sub_stream", { id, use })
      .then((answer) => {
        setResult(answer);
        if (!answer.used) return;
        setUsed(true);
        reloadCameras();
        announce(t("The sub stream is analysed from now on."), undo);
      })
      .catch((error: Error) => announce(error.message))
      .finally(() => setBusy(false));
  };
  const decline = () => {
    localStorage.setItem(key, "declined");
    setDeclined(true);
  };
  return (
    <p class="bar sub-stream-offer" data-testid="sub-stream-offer">
      <span class="spread" role="status">
        {isBusy ? t("Comparing the camera’s streams…") : describe(result, !!declared)}
      </span>
      {!(result?.found && declared) && (
        <button disabled={isBusy} onClick={() => search(result?.found ? "always" : "never")}>
          {result?.found ? t("Use the sub stream") : t("Find the sub stream")}
        </button>
      )}
      <button class="quiet" onClick={decline}>
        {t("Not now")}
      </button>
    </p>
  );
}

function describe(result: SubStreamOut | null, isDeclared: boolean): string {
  if (!result) return t("This camera’s main stream is analysed. A sub stream takes less CPU time.");
  if (!result.found) return t("No sub stream was found: {0}", result.reason ?? "");
  const loss =
    result.fit === "cropped"
      ? t("The sub stream is cropped. Objects outside of it are not detected.")
      : t("It is too small for distant people. Set it to 640 × 360 or more in the camera.");
  return [
    t("A sub stream of {0} shows the same scene.", `${result.width} × ${result.height}`),
    result.advice && loss,
    isDeclared && t("Add it with the login as detect_url in the settings file: {0}", result.detect_url ?? ""),
  ]
    .filter(Boolean)
    .join(" ");
}
