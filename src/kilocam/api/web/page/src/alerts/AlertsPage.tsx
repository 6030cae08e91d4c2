// Alerts: the user's messages, beside the alerts that send them, the mode, and push on this device.
import { useEffect, useState } from "preact/hooks";
import * as icons from "lucide-preact";
import { api, iso } from "../api";
import { announce, attempt } from "../ui/Dialog";
import { classIcon } from "../ui/classes";
import { describeActions } from "./ActionFields";
import { findSubscription, turnPushOff, turnPushOn } from "../notifications/push";
import { formatWhen } from "../format";
import { IconButton } from "../ui/IconButton";
import { Inbox } from "../notifications/Inbox";
import { useCameraName, useShared } from "../session";
import { Menu } from "../ui/Menu";
import { classOf, useSentence } from "./parts";
import { describeObstacle, putAgain, removeAlert } from "./AlertForm";
import { MutedCameras, SWITCHES_EVERY_MS } from "./MutedCameras";
import { NotificationOut, NotificationRuleOut } from "../operations";
import { PHONE, useMedia } from "../ui/useMedia";
import { SavedSearches } from "./SavedSearches";
import { ModeSwitch } from "./ModeSwitch";
import { Trouble } from "../ui/Form";
import { Loaded, useLoad } from "../ui/useLoad";
import { mayOpenAlert, openAlert, openWaitingAlert } from "./openAlert";
import { t } from "../i18n";

const PAUSES: [number, string][] = [
  [1, t("Pause for an hour")],
  [24, t("Pause for a day")],
  [168, t("Pause for a week")],
];

export function AlertsPage({ inbox }: { inbox: Loaded<NotificationOut[]> }) {
  const { session } = useShared();
  const isPhone = useMedia(PHONE);
  const newest = inbox.data?.[0];
  const alerts = useLoad(() => api("list_notification_rules", {}), [newest?.id, newest?.count], SWITCHES_EVERY_MS);
  const { data, reload } = alerts;
  const add = () => openAlert({ alert: { classes: ["person"] } }, reload);
  useEffect(() => openWaitingAlert(reload), []);
  return (
    <section class="column alerts-view">
      <div class="bar">
        <h1 class={isPhone ? "visually-hidden" : "spread"}>{t("Alerts")}</h1>
        <ModeSwitch present={data?.mode} onSet={reload} />
        {mayOpenAlert(session) && <IconButton class="main" icon={icons.Plus} label={t("New alert")} onClick={add} showLabel />}
      </div>
      <Inbox inbox={inbox} />
      <MyAlerts {...alerts} />
    </section>
  );
}

function MyAlerts({ data, trouble, reload }: Loaded<{ items: NotificationRuleOut[] }>) {
  const { session, isFirst } = useShared();
  return (
    <div class="form">
      <h2>{t("My alerts")}</h2>
      {!data && !trouble && <p class="dim">{t("Loading…")}</p>}
      <Trouble text={trouble} />
      {!session.user && (
        <p class="dim">
          {isFirst
            ? t("Alerts go to a person. “New alert” first creates your account.")
            : t("Alerts are personal. Sign in with your name to set one up.")}
        </p>
      )}
      <ul class="alert-cards">
        {data?.items
          .filter((rule) => rule.user === session.user)
          .map((rule) => (
            <AlertCard key={rule.id} {...{ rule, reload }} />
          ))}
      </ul>
      {data && <SavedSearches rules={data.items} reload={reload} />}
      <MutedCameras />
      {session.user && <PushSwitch />}
    </div>
  );
}

function PushSwitch() {
  const { data: isOn, reload } = useLoad(findSubscription);
  const [trouble, setTrouble] = useState("");
  const toggle = () => {
    setTrouble("");
    (isOn ? turnPushOff() : turnPushOn()).then(reload, (error: Error) => setTrouble(error.message));
  };
  const label = isOn ? t("Turn push off on this device") : t("Turn push on for this device");
  return (
    <div class="bar">
      <IconButton icon={icons.Smartphone} label={label} onClick={toggle} showLabel />
      <Trouble text={trouble} />
    </div>
  );
}

type Given = { rule: NotificationRuleOut; reload: () => void };

function iconOf(rule: NotificationRuleOut) {
  const { paused_until, trigger, absence, rules, plates } = rule;
  const first = classOf(rule);
  if (paused_until) return icons.BellOff;
  if (trigger !== "event") return trigger === "search" ? icons.Search : icons.TriangleAlert;
  if (absence || rules?.length) return absence ? icons.Clock : icons.Spline;
  return plates ? icons.Car : first ? classIcon(first) : icons.Bell;
}

const describeLastFired = ({ last_fired }: NotificationRuleOut): string =>
  last_fired ? t("Last fired: {0}", formatWhen(Date.parse(last_fired))) : t("Has not fired in the last 30 days");

function AlertCard({ rule, reload }: Given) {
  const { name, paused_until, service_names } = rule;
  const obstacle = describeObstacle(rule);
  const Icon = iconOf(rule);
  const nameOf = useCameraName();
  const sentence = useSentence(rule);
  const receivers = [...service_names, ...describeActions(rule, nameOf)];
  const state = paused_until ? [t("Paused until {0}", formatWhen(Date.parse(paused_until)))] : receivers;
  return (
    <li class="card alert-setup" data-testid="notification-rule">
      <Icon aria-hidden="true" />
      <div class="alert-text">
        <b>{name}</b>
        {sentence}
        {obstacle && <p class="trouble">{obstacle}</p>}
        {rule.note && <small>{rule.note}</small>}
        <small>{[describeLastFired(rule), ...state].join(" · ")}</small>
      </div>
      <IconButton icon={icons.Pencil} label={t("Change {0}", name)} onClick={() => openAlert({ alert: rule }, reload)} />
      <AlertMenu {...{ rule, reload }} />
    </li>
  );
}

function AlertMenu({ rule, reload }: Given) {
  const pause = (hours: number) =>
    attempt(async () => {
      await putAgain({ ...rule, paused_until: hours ? iso(Date.now() + hours * 3_600_000) : null }).then(reload);
      announce(t("Change saved"));
    });
  const testLabel = rule.turn || rule.webhook_host ? t("Test message and actions") : t("Send a test message");
  const test = async () => {
    const { reached, problem } = await api("send_test_notification", { id: rule.id });
    announce(
      problem ||
        (reached
          ? t("The test was sent")
          : t("This alert has no receiver yet. Turn push on, or add a service.")),
    );
  };
  return (
    <Menu label={t("More for {0}", rule.name)}>
      {rule.paused_until && <IconButton icon={icons.Bell} label={t("Resume")} onClick={pause(0)} showLabel />}
      {PAUSES.map(([hours, text]) => (
        <IconButton key={hours} icon={icons.BellOff} label={text} onClick={pause(hours)} showLabel />
      ))}
      <IconButton icon={icons.Send} label={testLabel} onClick={attempt(test)} showLabel />
      <IconButton icon={icons.Trash2} label={t("Remove")} onClick={attempt(() => removeAlert(rule, reload))} showLabel />
    </Menu>
  );
}
