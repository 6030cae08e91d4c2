// The user's alerts, the mode home or away, and push on this device.
import { useState } from "preact/hooks";
import * as icons from "lucide-preact";
import { api, iso } from "../api";
import { announce, attempt, openDialog } from "../ui/Dialog";
import { classIcon } from "../ui/classes";
import { describeActions } from "./ActionFields";
import { describeLastFired, describeRule } from "./ruleText";
import { findSubscription, turnPushOff, turnPushOn } from "./push";
import { formatWhen } from "../format";
import { IconButton } from "../ui/IconButton";
import { isOperator, useCameraName, useShared } from "../session";
import { Menu } from "../ui/Menu";
import { MODES, OBSTACLES, RuleForm, putRuleAgain } from "./RuleForm";
import { MutedCameras, SWITCHES_EVERY_MS } from "./MutedCameras";
import { NotificationOut, NotificationRuleOut } from "../operations";
import { Trouble } from "../ui/Form";
import { useLoad } from "../ui/useLoad";
import { useZoneTitle } from "../rules/useZoneTitle";
import { t } from "../i18n";

const PAUSES: [number, string][] = [
  [1, t("Pause for an hour")],
  [24, t("Pause for a day")],
  [168, t("Pause for a week")],
];

export function MyAlerts({ newest }: { newest?: NotificationOut }) {
  const { session } = useShared();
  const { data, trouble, reload } = useLoad(() => api("list_notification_rules", {}), [newest?.id, newest?.count], SWITCHES_EVERY_MS);
  const add = () => openDialog(t("New alert"), <RuleForm reload={reload} />);
  if (!session.user)
    return (
      <div class="form">
        <p class="dim">{t("Alerts are personal. Sign in with your name to set one up.")}</p>
        <MutedCameras />
      </div>
    );
  return (
    <div class="form">
      <div class="bar">
        <h2 class="spread">{t("My alerts")}</h2>
        <span class="choice" role="group" aria-label={t("Mode")}>
          {MODES.map(([mode, text]) => (
            <button
              key={mode}
              aria-pressed={data?.mode === mode}
              disabled={!isOperator(session)}
              onClick={attempt(() => api("set_mode", { mode: mode as "home" | "away" }).then(reload))}
            >
              {text}
            </button>
          ))}
        </span>
        <IconButton class="main" icon={icons.Plus} label={t("New alert")} onClick={add} showLabel />
      </div>
      <Trouble text={trouble} />
      <ul class="alert-cards">
        {data?.items
          .filter((rule) => rule.user === session.user)
          .map((rule) => (
            <AlertCard key={rule.id} {...{ rule, reload }} />
          ))}
      </ul>
      <MutedCameras />
      <PushSwitch />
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

function iconOf({ paused_until, trigger, plates, classes: [first] = [] }: NotificationRuleOut) {
  if (paused_until) return icons.BellOff;
  if (trigger !== "event") return trigger === "search" ? icons.Search : icons.TriangleAlert;
  return plates ? icons.Car : first ? classIcon(first) : icons.Bell;
}

function AlertCard({ rule, reload }: Given) {
  const { name, obstacle, paused_until, service_names } = rule;
  const Icon = iconOf(rule);
  const nameOf = useCameraName();
  const sentence = describeRule(rule, nameOf, useZoneTitle());
  const receivers = [...service_names, ...describeActions(rule, nameOf)];
  const state = paused_until ? [t("Paused until {0}", formatWhen(Date.parse(paused_until)))] : receivers;
  return (
    <li class="card alert-setup" data-testid="notification-rule">
      <Icon aria-hidden="true" />
      <div class="alert-text">
        <b>{name}</b>
        {sentence}
        {obstacle && <p class="trouble">{OBSTACLES[obstacle]}</p>}
        <small>{[describeLastFired(rule), ...state].join(" · ")}</small>
      </div>
      <IconButton
        icon={icons.Pencil}
        label={t("Change {0}", name)}
        onClick={() => openDialog(name, <RuleForm {...{ rule, reload }} />)}
      />
      <AlertMenu {...{ rule, reload }} />
    </li>
  );
}

function AlertMenu({ rule, reload }: Given) {
  const pause = (hours: number) =>
    attempt(async () => {
      await putRuleAgain({ ...rule, paused_until: hours ? iso(Date.now() + hours * 3_600_000) : null }).then(
        reload,
      );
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
    </Menu>
  );
}
