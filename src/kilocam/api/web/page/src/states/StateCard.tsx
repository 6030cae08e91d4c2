// A state box: its picture, its present state and a day of its history.
import { GraduationCap } from "lucide-preact";
import { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { AlertMe } from "../alerts/openAlert";
import { urlOf } from "../api";
import { formatWhen } from "../format";
import { t } from "../i18n";
import { StateBoxOut } from "../operations";
import { operates, useCameraName, useShared } from "../session";
import { IconButton } from "../ui/IconButton";
import { StateHistory } from "./StateHistory";
import { UNKNOWN, colourOf, stateName, whyUnknown } from "./stateText";

const PICTURE_MS = 30_000;
type Given = { box: StateBoxOut; day: string; isOpen?: boolean; pastRound?: number; children?: ComponentChildren };

export function StateCard({ box, day, isOpen, pastRound, children }: Given) {
  const { id, camera, name, states, state, since, doubts } = box;
  const cameraName = useCameraName()(camera);
  const mayTeach = operates(useShared().session, camera);
  const again = Math.max(Date.parse(since ?? "") || 0, Date.now() - (Date.now() % PICTURE_MS));
  const picture = `${urlOf("get_snapshot", { id: camera, part: box.box.join(), width: 240 })}&again=${again}`;
  const [failed, setFailed] = useState(""); // such as while its camera records nothing
  const alert = { cameras: [camera], state_box: name, states: states.slice(0, 1).map((each) => each.name) };
  return (
    <section class="card state-card" aria-label={`${name}, ${cameraName}`} data-testid="state-box">
      <div class="state-head">
        <a href={`#/camera/${camera}`}>
          <span class="visually-hidden">{t("Play {0}", cameraName)}</span>
          {failed === picture ? <small class="no-picture">{t("No picture")}</small> : <img src={picture} alt="" loading="lazy" onError={() => setFailed(picture)} />}
        </a>
        <div>
          <h2>
            <a href={`#/states/${id}`}>{name}</a> <small>{cameraName}</small>
          </h2>
          <StateLabel {...{ box, state }} testId="present-state" />
          <small>{state === UNKNOWN ? whyUnknown(box.reason) : since && t("Since: {0}", formatWhen(Date.parse(since)))}</small>
        </div>
        <div class="bar">
          {mayTeach && !isOpen && (
            <IconButton icon={GraduationCap} label={doubts ? t("Pictures to sort: {0}", doubts) : t("Examples")} href={`#/states/${id}`} showLabel />
          )}
          {box.is_taught && <AlertMe class={isOpen ? "main" : ""} label={t("Alert me…")} start={{ alert }} />}
          {children}
        </div>
      </div>
      <StateHistory key={day} {...{ box, day, pastRound }} hasList={!!isOpen} />
    </section>
  );
}

export function StateLabel({ box, state, testId }: { box: StateBoxOut; state: string; testId?: string }) {
  return (
    <b class="state-label" style={colourOf(box, state)} data-testid={testId}>
      <i />
      {stateName(state)}
    </b>
  );
}
