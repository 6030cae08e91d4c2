// One rule of a camera, with what it counted today.
import { BellPlus, ChartColumn, History, Pencil, Trash2 } from "lucide-preact";
import { api } from "../api";
import { ApplyToPast } from "./ApplyToPast";
import { BLURRED, KINDS, Rule, hasHits, pointsOf } from "./kinds";
import { CountOut } from "../operations";
import { IconButton } from "../ui/IconButton";
import { Menu } from "../ui/Menu";
import { RuleForm } from "../notifications/RuleForm";
import { Rules } from "./useRules";
import { announce, attempt, openDialog } from "../ui/Dialog";
import { className } from "../ui/classes";
import { labelsOf } from "../notifications/ruleText";
import { operates, useShared } from "../session";
import { t } from "../i18n";

export function RuleRow({ camera, rule, rules, counts, draw, reload }: Rules & { camera: string; rule: Rule }) {
  const { session } = useShared();
  const { name, title, kind } = rule;
  const { icon: Icon, name: kindName } = KINDS[kind];
  const classes = rule.classes?.length ? rule.classes : undefined;
  const alert = { name: title, cameras: [camera], zones: [name], classes };
  const applyToPast = () => openDialog(title, <ApplyToPast {...{ camera, name, reload }} />);
  const remove = async () => {
    const users = rules.filter(({ zone }) => zone === name).map((each) => each.title);
    if (users.length) return announce(t("First remove the rules that use this zone: {0}.", users.join(", ")));
    const operation = kind === "ignore" ? "remove_ignored_area" : "remove_rule";
    if (await confirmRemoval(camera, rule)) await api(operation, { id: camera, name }).then(reload);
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
      {(kind === "zone" || kind === "line") && (
        <IconButton
          icon={ChartColumn}
          label={t("Chart of {0}", title)}
          href={`#/charts?camera=${camera}&${kind}=${name}`}
        />
      )}
      {session.user && kind === "zone" && (
        <IconButton
          icon={BellPlus}
          label={t("New alert for {0}", title)}
          onClick={() => openDialog(t("New alert"), <RuleForm rule={alert} />)}
        />
      )}
      {operates(session, camera) && (
        <Menu label={t("More for {0}", title)}>
          <IconButton
            icon={Pencil}
            label={t("Change")}
            onClick={() => draw({ kind, rule, points: pointsOf(rule), corner: 0 })}
            showLabel
          />
          {hasHits(kind) && (
            <IconButton icon={History} label={t("Apply to the past")} onClick={applyToPast} showLabel />
          )}
          <IconButton icon={Trash2} label={t("Remove")} onClick={attempt(remove)} showLabel />
        </Menu>
      )}
    </li>
  );
}

/** The question names the alerts that wait for a zone. */
async function confirmRemoval(camera: string, { name, title, kind }: Rule): Promise<boolean> {
  const zones = kind === "zone" ? (await api("list_zones", {})).items : [];
  const { rules = [], other_rules = 0 } = zones.find((zone) => zone.camera === camera && zone.name === name) ?? {};
  const names = [...rules, ...(other_rules ? [t("{0} of other people", other_rules)] : [])];
  const question = t("Remove {0}?", title);
  if (!names.length) return confirm(question);
  return confirm(`${question}\n\n${t("These alerts no longer fire for it: {0}.", names.join(", "))}`);
}

/** `Today 4 in, 6 out`. */
function describeToday(rule: Rule, counts?: CountOut[]): string {
  if (rule.kind === "mask") return t("not shown to viewers");
  if (rule.kind === "ignore") {
    const classes = rule.classes?.map((each) => className(each, 2)).join(", ");
    return classes ? t("Not detected here: {0}", classes) : t("nothing is detected here");
  }
  if (rule.hides) return t("Mostly blurred for viewers: {0}", labelsOf(rule.hides, BLURRED).join(", "));
  if (!counts) return "…";
  const mine = counts.filter((count) => count.rule === rule.name);
  const sum = (of: CountOut[]) => of.reduce((all, count) => all + count.hits, 0);
  if (rule.kind !== "line") return t("Today {0}", sum(mine));
  const there = sum(mine.filter((count) => count.direction === "left_to_right"));
  return t("Today {0} in, {1} out", there, sum(mine) - there);
}
