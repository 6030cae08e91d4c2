// Alerts: the user's messages, beside the alerts that send them.
import { useEffect, useRef, useState } from "preact/hooks";
import { Bell, Check, CheckCheck, TriangleAlert } from "lucide-preact";
import { api, iso } from "../api";
import { attempt } from "../ui/Dialog";
import { classIcon, className } from "../ui/classes";
import { EmptyState } from "../ui/EmptyState";
import { EventPicture } from "../events/EventPicture";
import { FAULTS } from "./RuleForm";
import { formatWhen } from "../format";
import { IconButton } from "../ui/IconButton";
import { Loaded, useLoad } from "../ui/useLoad";
import { MyAlerts } from "./MyAlerts";
import { NotChecked } from "../events/PictureMatches";
import { NotificationOut } from "../operations";
import { Trouble } from "../ui/Form";
import { useCameraName } from "../session";
import { t } from "../i18n";

const LEAD_MS = 4000;
const FIRST_COUNT = 6; // on a phone the alerts come after the messages

/** Where the kinds without a camera lead. */
const PAGES: Record<string, string> = { retention: "#/settings/storage", machine_away: "#/settings/machines" };

function describeKind(kind: string, label: string): string {
  if (kind === "retention") return t("Too little space for footage");
  if (kind === "machine_away") return t("Machine {0} is away", label);
  if (label === "event") return t("Event"); // its region is silent, or has deleted it
  return Object.fromEntries(FAULTS)[kind] ?? className(label);
}

export function NotificationsPage({ inbox }: { inbox: Loaded<NotificationOut[]> }) {
  const [showsAll, setShowsAll] = useState(false);
  const messages = inbox.data ?? [];
  const markSeen = (ids: number[]) =>
    attempt(() => api("acknowledge_notifications", { ids }).then(inbox.reload));
  const unseen = messages.filter((each) => !each.acknowledged).map(({ id }) => id);
  const shown = messages.filter((each, n) => showsAll || n < FIRST_COUNT || !each.acknowledged);
  return (
    <section class="column halves alerts-view">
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
            <Message key={each.id} {...each} markSeen={markSeen([each.id])} />
          ))}
        </ul>
        {shown.length < messages.length && (
          <button onClick={() => setShowsAll(true)}>{t("Show older ones")}</button>
        )}
      </div>
      <MyAlerts newest={messages[0]} />
    </section>
  );
}

function Message({ markSeen, ...message }: NotificationOut & { markSeen: () => void }) {
  const { rule_name, kind, camera, label, event_id, count, acknowledged, problem, not_checked } = message;
  const nameOf = useCameraName();
  const at = Date.parse(message.at);
  return (
    <li class="card alert-message" data-unseen={!acknowledged} data-testid="notification">
      <a href={PAGES[kind] ?? `#/camera/${camera}${event_id && `?at=${iso(at - LEAD_MS)}&event=${event_id}`}`} onClick={markSeen}>
        <MessagePicture {...message} />
        <span class="alert-text">
          <b>{[describeKind(kind, label), nameOf(camera)].filter(Boolean).join(" · ")}</b>
          <small>
            {formatWhen(at)} {count > 1 && `· ${t("and {0} more", count - 1)}`}
          </small>
          <small>
            {rule_name} {not_checked && <NotChecked />}
          </small>
          {problem && <span class="trouble">{problem}</span>}
        </span>
      </a>
      {!acknowledged && <IconButton icon={Check} label={t("Mark as seen")} onClick={markSeen} />}
    </li>
  );
}

/** The event is fetched when its message comes into sight. Without one, an icon stays. */
function MessagePicture({ kind, label, event_id: id }: NotificationOut) {
  const frame = useRef<HTMLSpanElement>(null);
  const [isWanted, setWanted] = useState(false);
  useEffect(() => {
    const observer = new IntersectionObserver((all) => all.some((each) => each.isIntersecting) && setWanted(true));
    if (id) observer.observe(frame.current!);
    return () => observer.disconnect();
  }, []);
  const { data: event } = useLoad(async () => isWanted && api("get_event", { id }), [isWanted]);
  const Icon = kind === "event" || kind === "search" ? classIcon(label) : TriangleAlert;
  return (
    <span ref={frame} class="alert-picture">
      {event ? <EventPicture event={event} /> : <Icon aria-hidden="true" />}
    </span>
  );
}
