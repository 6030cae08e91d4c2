// One rule of a camera, with what it counted today.
import { Bell, BellPlus, ChartColumn, History, Pencil, Trash2 } from "lucide-preact";
import { api } from "../api";
import { ApplyToPast } from "./ApplyToPast";
import { BLURRED, Rule, hasHits, isOnlyForParcels, kindOf, pointsOf, uncountableText } from "./kinds";
import { CountList, CountOut, NotificationRuleOut } from "../operations";
import { IconButton } from "../ui/IconButton";
import { Loaded } from "../ui/useLoad";
import { Menu } from "../ui/Menu";
import { Rules } from "./useRules";
import { announce, attempt, openDialog } from "../ui/Dialog";
import { className } from "../ui/classes";
import { labelsOf } from "../ui/Form";
import { mayOpenAlert, openAlert } from "../alerts/openAlert";
import { operates, useShared } from "../session";
import { t } from "../i18n";

type Given = { camera: string; rule: Rule; alerts: Loaded<NotificationRuleOut[]> };

export function RuleRow({ camera, rule, alerts, rules, counts, draw, reload }: Rules & Given) {
  const { session } = useShared();
  const { name, title, kind } = rule;
  const { icon: Icon, name: kindName } = kindOf(rule);
  const applyToPast = () => openDialog(title, <ApplyToPast {...{ camera, name, reload }} />);
  const remove = async () => {
    const users = rules.filter(({ zone }) => zone === name).map((each) => each.title);
    if (users.length) return announce(t("First remove the rules that use this zone: {0}.", users.join(", ")));
    const operation = kind === "ignore" ? "remove_ignored_area" : "remove_rule";
    if (await confirmRemoval({ camera, rule, alerts })) await api(operation, { id: camera, name }).then(reload);
  };
  return (
    <li class="card" data-kind={kind}>
      <Icon aria-hidden="true" />
      <span class="spread">
        <b>{title}</b>{" "}
        <small>
          {title !== kindName && `${kindName} · `}
          <span data-testid={`count-${name}`}>{describeToday(rule, counts)}</span>
        </small>
      </span>
      {(kind === "zone" || kind === "line") && !isOnlyForParcels(rule) && (
        <IconButton
          icon={ChartColumn}
          label={t("Chart of {0}", title)}
          href={`#/charts?camera=${camera}&${kind}=${name}`}
        />
      )}
      {hasHits(kind) && mayOpenAlert(session) && <RuleBell {...{ camera, rule, alerts }} />}
      {operates(session, camera) && (
        <Menu label={t("More for {0}", title)}>
          <IconButton
            icon={Pencil}
            label={t("Change")}
            onClick={() => draw({ kind, rule, points: pointsOf(rule), corner: 0 })}
            showLabel
          />
          {hasHits(kind) && !isOnlyForParcels(rule) && (
            <IconButton icon={History} label={t("Apply to the past")} onClick={applyToPast} showLabel />
          )}
          <IconButton icon={Trash2} label={t("Remove")} onClick={attempt(remove)} showLabel />
        </Menu>
      )}
    </li>
  );
}

/** The alerts that wait for a zone, or for the hits of another rule. */
const alertsOf = ({ camera, rule: { name }, alerts }: Given): NotificationRuleOut[] =>
  (alerts.data ?? []).filter(
    ({ cameras = [], groups = [], zones = [], rules = [] }) =>
      [...zones, ...rules].includes(name) && (cameras.includes(camera) || !(cameras.length || groups.length)),
  );

/** Opens the user's alert for a rule, or starts one. */
function RuleBell(given: Given) {
  const { camera, rule: { name, title, kind, classes = [] }, alerts } = given;
  const { user } = useShared().session;
  const own = alertsOf(given).find((each) => each.user === user);
  const what = isOnlyForParcels(given.rule) ? { states: ["delivered", "taken"] } : { classes: classes.length ? classes : ["person"] };
  const place = kind === "zone" ? { zones: [name], ...what } : { rules: [name] };
  return (
    <IconButton
      icon={own ? Bell : BellPlus}
      class={own && "has-alert"}
      label={own ? t("Change the alert for {0}", title) : t("New alert for {0}", title)}
      onClick={() => openAlert({ alert: own ?? { name: title, cameras: [camera], ...place } }, alerts.reload)}
    />
  );
}

/** The question names the alerts that wait for the rule. */
async function confirmRemoval(given: Given): Promise<boolean> {
  const { camera, rule: { name, title, kind } } = given;
  const zones = kind === "zone" ? (await api("list_zones", {})).items : [];
  const zone = zones.find((each) => each.camera === camera && each.name === name);
  const { rules, other_rules } = zone ?? { rules: alertsOf(given).map((each) => each.name), other_rules: 0 };
  const names = [...rules, ...(other_rules ? [t("{0} of other people", other_rules)] : [])];
  const question = t("Remove {0}?", title);
  if (!names.length) return confirm(question);
  return confirm(`${question}\n\n${t("These alerts no longer fire for it: {0}.", names.join(", "))}`);
}

/** `Today 4 in, 6 out`. */
function describeToday(rule: Rule, counts?: CountList): string {
  if (rule.kind === "mask") return t("not shown to viewers");
  if (rule.kind === "ignore") {
    const classes = rule.classes?.map((each) => className(each, 2)).join(", ");
    return classes ? t("Not detected here: {0}", classes) : t("nothing is detected here");
  }
  if (rule.hides) return t("Mostly blurred for viewers: {0}", labelsOf(rule.hides, BLURRED).join(", "));
  if (!counts) return "…";
  const mine = counts.items.filter((count) => count.rule === rule.name);
  const sum = (of: CountOut[]) => of.reduce((all, count) => all + count.hits, 0);
  if (isOnlyForParcels(rule)) return t("Today {0} delivered or taken", sum(mine));
  if (rule.kind !== "line") return t("Today {0}", sum(mine));
  const there = sum(mine.filter((count) => count.direction === "left_to_right"));
  if (!counts.uncountable?.includes(rule.name)) return t("Today {0} in, {1} out", there, sum(mine) - there);
  return `${t("Today at least {0} in, {1} out", there, sum(mine) - there)}. ${uncountableText()}`;
}
