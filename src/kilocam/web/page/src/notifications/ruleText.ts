// An alert in words: what it waits for, where and when, and whether it can fire.
import { cameraZone, formatWhen, zoneLabel } from "../format";
import { ActiveHours, NotificationRuleOut } from "../operations";
import { DAYS, FAULTS, MODES, PLATES, classOption } from "./RuleForm";
import { Option } from "../ui/Form";
import { t } from "../i18n";

const MAX_NAMED = 5;

export const labelsOf = (values: string[], options: Option[]): string[] =>
  values.map((value) => options.find(([each]) => each === value)?.[1] ?? value);

export const listed = (names: string[]): string =>
  names.length > MAX_NAMED
    ? `${names.slice(0, MAX_NAMED).join(", ")} ${t("and {0} more", names.length - MAX_NAMED)}`
    : names.join(", ");

function what({ trigger, search, plates, classes = [], faults = [] }: NotificationRuleOut): string {
  if (trigger === "search") return t("Matches of “{0}”", search);
  if (trigger === "health") return listed(labelsOf([...faults, ...classes], FAULTS)) || t("Any fault");
  if (plates) return labelsOf([plates], PLATES)[0]!;
  return listed(classes.map((each) => classOption(each)[1])) || t("Any object");
}

/** `Sat, Sun 20:00 to 08:00`; empty if that is always. */
export function describeHours(hours?: ActiveHours | null): string {
  const { start = "00:00", end = "00:00", days = [] } = hours ?? {};
  const isDaily = !days.length || new Set(days).size === DAYS.length;
  const times = [
    !isDaily && labelsOf([...days].sort().map(String), DAYS).join(", "),
    (start !== end || (!isDaily && start !== "00:00")) && t("{0} to {1}", start, end),
  ].filter(Boolean);
  return times.join(" ");
}

function when({ hours: active, mode = "always" }: NotificationRuleOut): string {
  const times = describeHours(active);
  const hours = times ? `${times} (${zoneLabel(cameraZone())})` : t("at any time");
  return mode === "always" ? hours : t("{0}, in the mode {1}", hours, labelsOf([mode], MODES)[0]);
}

/** `People at Front door in the zone porch, 20:00 to 08:00 (Berlin time).` */
export function describeRule(
  rule: NotificationRuleOut,
  nameOf: (camera: string) => string,
  titleOf: (zone: string, cameras: string[]) => string,
): string {
  const { cameras = [], groups = [] } = rule;
  const zones = (rule.zones ?? []).map((zone) => titleOf(zone, groups.length ? [] : cameras));
  const places = [...cameras.map(nameOf), ...groups.map((name) => t("Group {0}", name))];
  const seen = places.length ? t("{0} at {1}", what(rule), listed(places)) : t("{0} at any camera", what(rule));
  const hasZones = zones.length && rule.trigger !== "health";
  return `${hasZones ? t("{0} in the zone {1}", seen, listed(zones)) : seen}, ${when(rule)}.`;
}

export const describeLastFired = ({ last_fired }: NotificationRuleOut): string =>
  last_fired ? t("Last fired: {0}", formatWhen(Date.parse(last_fired))) : t("Has not fired in the last 30 days");
