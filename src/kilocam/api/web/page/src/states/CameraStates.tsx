// The state boxes of a camera, below its player.
import { DoorOpen } from "lucide-preact";
import { api } from "../api";
import { t } from "../i18n";
import { useShared } from "../session";
import { useLoad } from "../ui/useLoad";
import { StateLabel } from "./StateCard";

const RENEW_MS = 5000;

/** The player already says when the camera is gone or the database is away. */
export function CameraStates({ camera }: { camera: string }) {
  const { session } = useShared();
  const load = async () => (session.live_only ? [] : (await api("list_state_boxes", { camera })).items);
  const { data, trouble } = useLoad(load, [camera], (boxes) => (boxes?.length === 0 ? 0 : RENEW_MS));
  if (!data?.length || trouble) return null;
  return (
    <section class="rules-panel camera-states" data-testid="camera-states">
      <h2>{t("States right now")}</h2>
      <div class="rule-list">
        {data.map((box) => (
          <a key={box.id} class="card" href={`#/states/${box.id}`}>
            <DoorOpen aria-hidden="true" />
            <span class="spread">{box.name}</span>
            <StateLabel box={box} state={box.state} />
          </a>
        ))}
      </div>
    </section>
  );
}

/** For the player's menu of things to draw. */
export function TeachStateLink({ camera }: { camera: string }) {
  return (
    <a href={`#/states/new?camera=${camera}`}>
      <DoorOpen aria-hidden="true" />
      {t("State, such as open or closed")}
    </a>
  );
}
