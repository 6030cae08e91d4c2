// Turning a camera and talking through it, as far as the camera can and the user may.
import { useRef, useState } from "preact/hooks";
import { Mic } from "lucide-preact";
import { api } from "../api";
import { operates, useShared } from "../session";
import { Trouble } from "../ui/Form";
import { useLoad } from "../ui/useLoad";
import { HoldButton, useRelease } from "./HoldButton";
import { Presets } from "./Presets";
import { PtzPad } from "./PtzPad";
import { talk } from "./talk";
import { t } from "../i18n";
import "./controls.css";

const RENEW_MS = 60_000; // also keeps the server's connection to the camera open

export function CameraControls({ id, isMasked }: { id: string; isMasked: boolean }) {
  const { cameras, session } = useShared();
  const camera = cameras.find((each) => each.id === id);
  if (!camera?.enabled || !operates(session, id)) return null;
  if (camera.site_allows === "view")
    return <p class="dim">{t("Site {0} allows only watching: no turning or talking (edge.allow).", camera.site!)}</p>;
  return camera.onvif_url || camera.site ? <Controls key={id} {...{ id, isMasked }} /> : null;
}

function Controls({ id, isMasked }: { id: string; isMasked: boolean }) {
  const loaded = useLoad(() => api("get_controls", { id }), [id], RENEW_MS);
  const [trouble, onTrouble] = useState("");
  const controls = loaded.data;
  if (!controls) return loaded.trouble ? <p class="dim">{t("No controls: {0}", loaded.trouble)}</p> : null;
  const turns = controls.pan_tilt || controls.zoom;
  const recalls = controls.presets || controls.home;
  if (!turns && !recalls && !controls.talk) return null;
  return (
    <section class="card camera-controls" aria-label={t("Camera controls")}>
      {turns && <PtzPad {...{ id, controls, onTrouble }} />}
      {controls.talk && <TalkButton {...{ id, onTrouble }} />}
      {recalls && <Presets {...{ id, controls, onTrouble }} />}
      {isMasked && (turns || recalls) && (
        <p class="dim">{t("Masks do not turn with the camera: viewers get no picture until it is back.")}</p>
      )}
      <Trouble text={trouble} />
    </section>
  );
}

const TALK_LABELS = { idle: t("Hold to talk"), connecting: t("Connecting…"), ready: t("Speak now") };

function TalkButton({ id, onTrouble }: { id: string; onTrouble: (text: string) => void }) {
  const [state, setState] = useState<keyof typeof TALK_LABELS>("idle");
  const stop = useRef(() => {});
  const start = () => {
    stop.current();
    onTrouble("");
    setState("connecting");
    stop.current = talk(id, {
      onReady: () => setState("ready"),
      onEnd: (trouble) => {
        setState("idle");
        onTrouble(trouble);
      },
    });
  };
  useRelease(() => stop.current());
  return (
    <HoldButton
      class="talk with-icon"
      pressed={state !== "idle"}
      onPress={start}
      onRelease={() => stop.current()}
      onActivate={() => (state === "idle" ? start() : stop.current())}
    >
      <Mic aria-hidden="true" />
      {TALK_LABELS[state]}
    </HoldButton>
  );
}
