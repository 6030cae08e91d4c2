// The user's messages: cards about visitors, and in their own tab rows about the system.
import { useEffect, useRef, useState } from "preact/hooks";
import { Bell, Check, CheckCheck, CircleCheck, Clock, EyeOff, TriangleAlert } from "lucide-preact";
import { api, iso } from "../api";
import { attempt } from "../ui/Dialog";
import { classIcon, className } from "../ui/classes";
import { EmptyState } from "../ui/EmptyState";
import { EventCard } from "../events/EventCard";
import { FACES, describeRecognised } from "../events/recognised";
import { KINDS, Kind } from "../rules/kinds";
import { titleOf } from "../health/problemText";
import { formatDay, formatMinute, formatWhen } from "../format";
import { IconButton } from "../ui/IconButton";
import { Loaded, useLoad } from "../ui/useLoad";
import { EventOut, IncidentCardOut, NotificationOut } from "../operations";
import { Trouble } from "../ui/Form";
import { useCameraName, useShared } from "../session";
import { titleZone } from "../rules/useZoneTitle";
import { useDrawnRules } from "../alerts/places";
import { t } from "../i18n";

const SYSTEM_TAB = "#/notifications/system";
const SYSTEM_MS = 10_000;
const NEWEST_MS = 1000;
const DESCRIBED_MS = 20_000; // a description follows its message
const MAX_DESCRIBED = 30;
const LEAD_MS = 4000;
const FIRST_COUNT = 6; // on a phone the alerts come after the messages

/** What happened, without the camera. `rule` is the title of the drawn rule that was hit. */
function describe({ label, detail = {} }: NotificationOut, rule: string, event?: EventOut): string[] {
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

type Given = { inbox: Loaded<NotificationOut[]> };
type MessageProps = { message: NotificationOut; markSeen: () => void };

export function Inbox({ inbox }: Given) {
  const [showsAll, setShowsAll] = useState(false);
  const isPerson = !!useShared().session.user;
  const isSystem = location.hash.startsWith(SYSTEM_TAB);
  const system = useLoad(async () => (isPerson ? (await api("list_notifications", { about: "system" })).items : []), [], SYSTEM_MS);
  // The whole list loads too seldom for somebody who is watching it.
  const newest = useLoad(async () => isPerson && (await api("list_notifications", { limit: 1, about: "visitors" })).items[0]?.id, [], NEWEST_MS).data;
  useEffect(() => void (newest && newest !== inbox.data?.[0]?.id && inbox.reload()), [newest]);
  const { data, trouble, reload } = isSystem ? system : inbox;
  const messages = data?.filter(({ problem_kind }) => !!problem_kind === isSystem) ?? [];
  const markSeen = (ids: number[]) => attempt(() => api("acknowledge_notifications", { ids }).then(reload));
  const unseen = messages.filter((each) => !each.acknowledged).map(({ id }) => id);
  const shown = messages.filter((each, n) => showsAll || n < FIRST_COUNT || !each.acknowledged);
  const items = shown.map((message) => ({ message, markSeen: markSeen([message.id]) }));
  return (
    <div class="form">
      <div class="inbox-bar">
        <nav class="place-tabs" aria-label={t("Messages")}>
          <a href="#/notifications" aria-current={isSystem ? undefined : "page"}>
            {t("Visitors")}
          </a>
          <a href={SYSTEM_TAB} aria-current={isSystem ? "page" : undefined}>
            {t("System")}
            {system.data?.some((each) => each.problem_kind && !each.acknowledged) && <i role="img" aria-label={t("Unseen messages")} />}
          </a>
        </nav>
        {!!unseen.length && <IconButton icon={CheckCheck} label={t("Mark all as seen")} onClick={markSeen(unseen)} showLabel />}
      </div>
      <Trouble text={trouble} />
      {!data && !trouble && <p class="dim">{t("Loading…")}</p>}
      {data && !messages.length && (
        <EmptyState icon={isSystem ? CircleCheck : Bell} title={t("No messages yet")}>
          <p>{isSystem ? t("Problems of cameras, disks and analysis appear here.") : t("When one of your alerts fires, its message appears here.")}</p>
        </EmptyState>
      )}
      {!!items.length && (isSystem ? <SystemMessages items={items} /> : <VisitorMessages items={items} />)}
      {shown.length < messages.length && <button onClick={() => setShowsAll(true)}>{t("Show older ones")}</button>}
    </div>
  );
}

function linkOf({ camera, event_id, detail, at, problem_kind }: NotificationOut): string {
  const moment = event_id ? `?at=${iso(Date.parse(at) - LEAD_MS)}&event=${event_id}` : detail?.since ? `?at=${detail.since}` : "";
  return camera ? `#/camera/${camera}${moment}` : problem_kind ? "#/health" : "#/review";
}

const countMore = ({ count, detail }: NotificationOut): number => count - 1 + Number(detail?.other_cameras ?? 0);

const SystemMessages = ({ items }: { items: MessageProps[] }) => (
  <ul class="card system-messages">
    {items.map((each) => (
      <SystemMessage key={each.message.id} {...each} />
    ))}
  </ul>
);

/** Only for a problem that began under an earlier release is the end a message of its own. */
function SystemMessage({ message, markSeen }: MessageProps) {
  const { problem_kind, is_over, ended, camera, label, acknowledged, problem } = message;
  const title = is_over ? t("Resolved: {0}", titleOf(problem_kind)) : titleOf(problem_kind);
  const [at, end, more] = [Date.parse(message.at), Date.parse(ended ?? ""), countMore(message)];
  const Icon = is_over || ended ? CircleCheck : TriangleAlert;
  return (
    <li data-unseen={!acknowledged} data-over={is_over || !!ended} data-testid="notification">
      <Icon aria-hidden="true" />
      <a class="alert-text" href={linkOf(message)} onClick={markSeen}>
        <b>
          {[title, useCameraName()(camera) || label].filter(Boolean).join(" · ")} {more > 0 && t("and {0} more", more)}
        </b>
        <small>
          {formatWhen(at)} {ended && `· ${t("Resolved: {0}", formatDay(end) === formatDay(at) ? formatMinute(end) : formatWhen(end))}`}
        </small>
        {problem && <small class="trouble">{problem}</small>}
      </a>
      {!acknowledged && <IconButton icon={Check} label={t("Mark as seen")} onClick={markSeen} />}
    </li>
  );
}

function VisitorMessages({ items }: { items: MessageProps[] }) {
  const messages = items.map(({ message }) => message);
  const cameras = messages.filter(({ detail }) => detail?.rule).map(({ camera }) => camera);
  const drawn = useDrawnRules({ cameras }, !!cameras.length);
  const events = messages.map(({ event_id }) => event_id).filter(Boolean).slice(0, MAX_DESCRIBED).join();
  const { data: incidents } = useLoad(async () => (events ? (await api("list_event_incidents", { events })).incidents : {}), [events], DESCRIBED_MS);
  const ruleOf = ({ detail, camera }: NotificationOut) => titleZone(drawn, detail?.rule ?? "", [camera]);
  return (
    <ul class="event-cards incidents visitor-messages">
      {items.map((each) => (
        <VisitorMessage key={each.message.id} {...each} rule={ruleOf(each.message)} incident={incidents?.[each.message.event_id]} />
      ))}
    </ul>
  );
}

function VisitorMessage({ message, markSeen, rule, incident }: MessageProps & { rule: string; incident?: IncidentCardOut }) {
  const { rule_name, camera, event_id, label, acknowledged, problem, not_checked, detail } = message;
  const { frame, event } = useEventInSight(event_id);
  const title = [...describe(message, rule, event), useCameraName()(camera)].filter(Boolean).join(" · ");
  const [when, href, more] = [formatWhen(Date.parse(message.at)), linkOf(message), countMore(message)];
  const remark = [not_checked && t("not checked"), problem].filter(Boolean).join(" · ");
  const Icon = detail?.absence ? (detail.absence === "blind" ? EyeOff : Clock) : classIcon(label);
  return (
    <li ref={frame} data-unseen={!acknowledged} data-testid="notification">
      {event ? (
        <EventCard
          {...{ event, title, when, href, remark }}
          incident={{ description: incident?.description, story: incident?.story }}
          place={rule_name}
          folded={more}
          seen={acknowledged}
          markSeen={acknowledged ? undefined : markSeen}
          onOpen={markSeen}
          testId="message-card"
        />
      ) : (
        <article class={acknowledged ? "card event-card seen" : "card event-card"}>
          <a class="card-link" aria-label={title} href={href} onClick={markSeen}>
            <span class="picture no-picture">
              <Icon aria-hidden="true" />
            </span>
          </a>
          <footer>
            <div class="card-line">
              <b>{title}</b> {more > 0 && <span class="dim">+{more}</span>} {remark && <small>{remark}</small>}
            </div>
            <small>{[when, rule_name].filter(Boolean).join(" · ")}</small>
            <div class="card-controls">{!acknowledged && <IconButton icon={Check} label={t("Mark as seen")} onClick={markSeen} />}</div>
          </footer>
        </article>
      )}
    </li>
  );
}

/** The event is fetched when its message comes into sight. Without one, its icon and its class stay. */
function useEventInSight(id: string) {
  const frame = useRef<HTMLLIElement>(null);
  const [isWanted, setWanted] = useState(false);
  useEffect(() => {
    const observer = new IntersectionObserver((all) => all.some((each) => each.isIntersecting) && setWanted(true));
    if (id) observer.observe(frame.current!);
    return () => observer.disconnect();
  }, []);
  const { data: event } = useLoad(async () => isWanted && api("get_event", { id }), [isWanted]);
  return { frame, event: event || undefined };
}
