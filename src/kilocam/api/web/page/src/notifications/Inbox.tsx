// The user's messages.
import { useEffect, useRef, useState } from "preact/hooks";
import { Bell, Check, CheckCheck, CircleCheck, Clock, EyeOff, TriangleAlert } from "lucide-preact";
import { api, iso } from "../api";
import { attempt } from "../ui/Dialog";
import { classIcon, className } from "../ui/classes";
import { EmptyState } from "../ui/EmptyState";
import { EventPicture } from "../events/EventPicture";
import { FACES, describeRecognised } from "../events/recognised";
import { KINDS, Kind } from "../rules/kinds";
import { titleOf } from "../health/problemText";
import { formatDay, formatMinute, formatWhen } from "../format";
import { IconButton } from "../ui/IconButton";
import { Loaded, useLoad } from "../ui/useLoad";
import { NotChecked } from "../events/PictureMatches";
import { EventOut, IncidentCardOut, NotificationOut } from "../operations";
import { Reading } from "../review/Reading";
import { Trouble } from "../ui/Form";
import { useCameraName, useShared } from "../session";
import { titleZone } from "../rules/useZoneTitle";
import { useDrawnRules } from "../alerts/places";
import { t } from "../i18n";

const NEWEST_MS = 1000;
const DESCRIBED_MS = 20_000; // a description follows its message
const MAX_DESCRIBED = 30;
const LEAD_MS = 4000;
const FIRST_COUNT = 6; // on a phone the alerts come after the messages

/** What happened, without the camera. `rule` is the title of the drawn rule that was hit. */
function describe({ label, problem_kind, is_over, camera, detail = {} }: NotificationOut, rule: string, event?: EventOut): string[] {
  if (problem_kind) return [is_over ? t("Resolved: {0}", titleOf(problem_kind)) : titleOf(problem_kind), camera ? "" : label];
  const from = Date.parse(detail.since ?? "");
  const since = detail.since && (formatDay(from) === formatDay(Date.now()) ? formatMinute(from) : formatWhen(from));
  if (detail.absence === "blind") return [t("Could not see all that happened since {0}", since)];
  if (detail.absence) return [t("Nothing of this kind happened since {0}", since)];
  const recognised = event && (describeRecognised(event) || event.name || new Map(FACES).get(event.face ?? ""));
  const what = recognised || (label === "event" ? t("Event") : className(label)); // its region is silent, or has deleted it
  if (detail.direction) return [what, detail.direction === "left_to_right" ? t("Went in at {0}", rule) : t("Went out at {0}", rule)];
  const kind = KINDS[detail.kind as Kind]?.name;
  return [detail.kind === "crowd" ? "" : what, kind && kind !== rule ? `${kind}: ${rule}` : rule];
}

function iconOf({ label, problem_kind, is_over, detail }: NotificationOut) {
  if (problem_kind) return is_over ? CircleCheck : TriangleAlert;
  return detail?.absence ? (detail.absence === "blind" ? EyeOff : Clock) : classIcon(label);
}

export function Inbox({ inbox }: { inbox: Loaded<NotificationOut[]> }) {
  const [showsAll, setShowsAll] = useState(false);
  const isPerson = !!useShared().session.user;
  const messages = inbox.data ?? [];
  // The whole list loads too seldom for somebody who is watching it.
  const newest = useLoad(async () => isPerson && (await api("list_notifications", { limit: 1 })).items[0]?.id, [], NEWEST_MS).data;
  useEffect(() => void (newest && newest !== messages[0]?.id && inbox.reload()), [newest]);
  const markSeen = (ids: number[]) =>
    attempt(() => api("acknowledge_notifications", { ids }).then(inbox.reload));
  const unseen = messages.filter((each) => !each.acknowledged).map(({ id }) => id);
  const shown = messages.filter((each, n) => showsAll || n < FIRST_COUNT || !each.acknowledged);
  const cameras = shown.filter(({ detail }) => detail?.rule).map(({ camera }) => camera);
  const drawn = useDrawnRules({ cameras }, !!cameras.length);
  const events = shown.flatMap(({ event_id, problem_kind }) => (event_id && !problem_kind ? [event_id] : [])).slice(0, MAX_DESCRIBED).join();
  const { data: incidents } = useLoad(async () => (events ? (await api("list_event_incidents", { events })).incidents : {}), [events], DESCRIBED_MS);
  const ruleOf = ({ detail, camera }: NotificationOut) => titleZone(drawn, detail?.rule ?? "", [camera]);
  return (
    <div class="form">
      <div class="bar">
        <h1 class="spread">{t("Alerts")}</h1>
        {!!unseen.length && (
          <IconButton
            icon={CheckCheck}
            label={t("Mark all as seen")}
            onClick={markSeen(unseen)}
            showLabel
          />
        )}
      </div>
      <Trouble text={inbox.trouble} />
      {inbox.data?.length === 0 && (
        <EmptyState icon={Bell} title={t("No messages yet")}>
          <p>{t("When one of your alerts fires, its message appears here.")}</p>
        </EmptyState>
      )}
      <ul class="alert-cards">
        {shown.map((each) => (
          <Message key={each.id} {...each} rule={ruleOf(each)} incident={incidents?.[each.event_id]} markSeen={markSeen([each.id])} />
        ))}
      </ul>
      {shown.length < messages.length && (
        <button onClick={() => setShowsAll(true)}>{t("Show older ones")}</button>
      )}
    </div>
  );
}

function Message({ markSeen, rule, incident, ...message }: NotificationOut & { rule: string; incident?: IncidentCardOut; markSeen: () => void }) {
  const { rule_name, problem_kind, camera, event_id, count, acknowledged, problem, not_checked, detail } = message;
  const nameOf = useCameraName();
  const { frame, event } = useEventInSight(event_id);
  const Icon = iconOf(message);
  const at = Date.parse(message.at);
  const moment = event_id ? `?at=${iso(at - LEAD_MS)}&event=${event_id}` : detail?.since ? `?at=${detail.since}` : "";
  const more = count - 1 + Number(detail?.other_cameras ?? 0);
  return (
    <li class="card alert-message" data-unseen={!acknowledged} data-testid="notification">
      <a href={camera ? `#/camera/${camera}${moment}` : problem_kind ? "#/health" : "#/review"} onClick={markSeen}>
        <span ref={frame} class="alert-picture">
          {event ? <EventPicture event={event} /> : <Icon aria-hidden="true" />}
        </span>
        <span class="alert-text">
          <b>{[...describe(message, rule, event), nameOf(camera)].filter(Boolean).join(" · ")}</b>
          <small>
            {formatWhen(at)} {more > 0 && `· ${t("and {0} more", more)}`}
          </small>
          <small>
            {rule_name} {not_checked && <NotChecked />}
          </small>
          <Reading description={incident?.description} />
          {problem && <span class="trouble">{problem}</span>}
        </span>
      </a>
      {!acknowledged && <IconButton icon={Check} label={t("Mark as seen")} onClick={markSeen} />}
    </li>
  );
}

/** The event is fetched when its message comes into sight. Without one, its icon and its class stay. */
function useEventInSight(id: string) {
  const frame = useRef<HTMLSpanElement>(null);
  const [isWanted, setWanted] = useState(false);
  useEffect(() => {
    const observer = new IntersectionObserver((all) => all.some((each) => each.isIntersecting) && setWanted(true));
    if (id) observer.observe(frame.current!);
    return () => observer.disconnect();
  }, []);
  const { data: event } = useLoad(async () => isWanted && api("get_event", { id }), [isWanted]);
  return { frame, event: event || undefined };
}
