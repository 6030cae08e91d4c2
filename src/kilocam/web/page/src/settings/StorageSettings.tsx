// How many days of footage fit, and the retention rules of groups and cameras.
import { useState } from "preact/hooks";
import { keepOf } from "./CameraFields";
import { api } from "../api";
import { announce, attempt, openDialog } from "../ui/Dialog";
import { Field, Form, Option, Trouble, Values } from "../ui/Form";
import { confirmLoss } from "./footageLoss";
import { formatBytes } from "../format";
import { MachineForecastOut, RetentionDurations, RetentionRuleOut } from "../operations";
import { isOperator, useShared } from "../session";
import { useLoad } from "../ui/useLoad";
import { language, t } from "../i18n";
import "./storage.css";

const RENEW_MS = 10_000;
const WARNING_MS = 60_000;
const DURATIONS = ["keep", "keep_events", "keep_key_frames", "before_event", "after_event"] as const;
type Space = Omit<MachineForecastOut, "machine">;

function formatDays(days: number): string {
  const [unit, count] =
    days >= 2 ? ["day", days] : days >= 2 / 24 ? ["hour", days * 24] : ["minute", days * 1440];
  const digits = count < 10 ? 1 : 0;
  const options = { style: "unit", unit, unitDisplay: "long", maximumFractionDigits: digits } as const;
  return count.toLocaleString(language, options);
}

/** A duration of the API; whole days are spelt out. */
const inWords = (duration: string): string =>
  /^\d+d$/.test(duration)
    ? parseInt(duration).toLocaleString(language, { style: "unit", unit: "day", unitDisplay: "long" })
    : duration;

function describeRule(rule: RetentionDurations): string {
  const isSet = (duration?: string | null): duration is string => !!duration && duration !== "0s";
  const { keep, keep_events, keep_key_frames, before_event, after_event } = rule;
  return [
    t("Everything: {0}", inWords(keep ?? "")),
    isSet(keep_events) &&
      t("Events: {0} ({1} before, {2} after)", inWords(keep_events), before_event, after_event),
    isSet(keep_key_frames) && t("Key frames: {0}", inWords(keep_key_frames)),
  ]
    .filter(Boolean)
    .join(" · ");
}

/** A line on every page for those who can do something about it. */
export function StorageWarning() {
  const { session } = useShared();
  const wanted = isOperator(session) && session.all_cameras && !session.live_only;
  const load = async () => (wanted ? await api("get_retention", {}) : null);
  const space = useLoad(load, [], wanted ? WARNING_MS : 0).data;
  if (!space?.warnings.length && !space?.object_store_problems.length) return null;
  const text = space.warnings.length
    ? t("Footage will be deleted earlier than its rules say.")
    : t("Copies in the object store have a problem.");
  return (
    <p class="trouble banner" data-testid="storage-warning">
      {text} <a href="#/settings/storage">{t("Storage")}</a>
    </p>
  );
}

export function StorageSettings() {
  const { cameras, reloadCameras } = useShared();
  const space = useLoad(() => api("get_retention", {}), [], RENEW_MS);
  const rules = useLoad(() => api("list_retention_rules", {}));
  const changed = () => {
    rules.reload();
    reloadCameras();
  };
  const items = rules.data?.items ?? [];
  const edit = (title: string, item?: RetentionRuleOut) =>
    openDialog(title, <RuleForm {...{ item, items, changed }} />);
  const cameraOf = (id: string) => cameras.find((each) => each.id === id);
  return (
    <>
      <Trouble text={space.trouble} />
      {space.data && (
        <>
          <Forecast space={space.data} hasStore={space.data.has_object_store} />
          {[...space.data.warnings, ...space.data.problems, ...space.data.object_store_problems].map((text) => (
            <Trouble key={text} text={text} />
          ))}
          {space.data.object_store && <p data-testid="object-store">{space.data.object_store}</p>}
          {space.data.machines.length > 1 && (
            <ul class="rows">
              {space.data.machines.map((each) => (
                <li key={each.machine}>
                  <b class="spread">{each.machine}</b>
                  <small>
                    {t("{0} of {1} used", formatBytes(each.used_bytes), formatBytes(each.capacity_bytes))}
                    {each.days_that_fit !== null && ` · ${formatDays(each.days_that_fit)}`}
                  </small>
                </li>
              ))}
            </ul>
          )}
        </>
      )}
      <div class="bar">
        <h2 class="spread">{t("How long footage stays")}</h2>
        <button class="main" disabled={!rules.data} onClick={() => edit(t("Add a rule"))}>
          {t("Add a rule")}
        </button>
      </div>
      <Trouble text={rules.trouble} />
      <ul class="rows" data-testid="retention-rules">
        {items
          .filter(({ own }) => DURATIONS.some((name) => own[name]))
          .map((item) => {
            const camera = cameraOf(item.camera);
            const name = item.group ? t("Group {0}", item.group) : (camera?.name ?? item.camera);
            return (
              <li key={`${item.group}/${item.camera}`}>
                <b>{name}</b>
                <small class="spread">{describeRule(item.rule)}</small>
                {camera?.declared ? (
                  <small>{t("From the settings file")}</small>
                ) : (
                  <button aria-label={t("Change {0}", name)} onClick={() => edit(name, item)}>
                    {t("Change")}
                  </button>
                )}
              </li>
            );
          })}
        {rules.data && (
          <li>
            <b>{t("Default")}</b>
            <small class="spread">{describeRule(rules.data.default)}</small>
            <small>{t("From the settings file")}</small>
          </li>
        )}
      </ul>
      <small>
        {t("A camera in several groups follows the longest rule. Saved footage stays until you delete its case.")}
      </small>
    </>
  );
}

function Forecast({ space, hasStore }: { space: Space; hasStore: boolean }) {
  const { used_bytes, capacity_bytes, days_that_fit, promised_days } = space;
  // Further tenants get no sizes.
  if (!capacity_bytes && days_that_fit !== null)
    return <p>{t("Room on the disks: about {0}", formatDays(days_that_fit))}</p>;
  if (!capacity_bytes) return <p class="dim">{t("No recorder has reported its disks yet.")}</p>;
  const isShort = !hasStore && days_that_fit !== null && days_that_fit < promised_days;
  return (
    <div class="forecast" data-testid="forecast">
      <b class={isShort ? "trouble" : ""}>
        {days_that_fit === null
          ? t("Nothing is being recorded")
          : t("Room on the disks: about {0}", formatDays(days_that_fit))}
      </b>
      <meter max={capacity_bytes} value={used_bytes} aria-label={t("Used space")} />
      <small>
        {[
          t("{0} of {1} used", formatBytes(used_bytes), formatBytes(capacity_bytes)),
          days_that_fit !== null && t("{0} a day", formatBytes(space.bytes_per_day)),
          !!promised_days &&
            t("The rules need {0} for up to {1}", formatBytes(space.needed_bytes), formatDays(promised_days)),
          hasStore && t("Older footage is in the object store"),
        ]
          .filter(Boolean)
          .join(" · ")}
      </small>
    </div>
  );
}

type RuleFormProps = { item?: RetentionRuleOut; items: RetentionRuleOut[]; changed: () => void };

/** A number alone means seconds. */
const marginOf = (text: string): string | null => text.trim().replace(/\d$/, "$&s") || null;

const withoutUnit = (duration: string, unit: string): string =>
  duration === "0s" ? "0" : duration.replace(new RegExp(`^(\\d+)${unit}$`), "$1");

function RuleForm({ item, items, changed }: RuleFormProps) {
  const { cameras } = useShared();
  const groups = [...new Set(cameras.flatMap((camera) => camera.groups))].sort();
  const options: Option[] = [
    ...groups.map((name): Option => [`group/${name}`, t("Group {0}", name)]),
    ...cameras
      .filter(({ declared, url }) => !declared && !url?.startsWith("site:"))
      .map(({ id, name }): Option => [`camera/${id}`, name]),
  ];
  const idOf = ({ camera, group }: RetentionRuleOut) => (group ? `group/${group}` : `camera/${camera}`);
  const [picked, setChosen] = useState(item && idOf(item));
  const chosen = picked ?? options[0]?.[0];
  if (!chosen) return <p>{t("Add a camera, or put the cameras of the settings file in a group.")}</p>;
  const [, kind, name] = chosen.match(/^(\w+)\/(.*)$/)!;
  const own = items.find((each) => idOf(each) === chosen)?.own;
  const send = (value: (name: (typeof DURATIONS)[number]) => string | null) => {
    const change = { [kind!]: name, ...Object.fromEntries(DURATIONS.map((each) => [each, value(each)])) };
    return confirmLoss([change])
      .then(() => api("change_retention_rule", change))
      .then(changed);
  };
  const undo = () => send((each) => own?.[each] ?? null);
  const save = async ({ text }: Values) => {
    await send((each) => (each.startsWith("keep") ? keepOf : marginOf)(text(each)));
    announce(t("Change saved"), undo);
  };
  const remove = () => send(() => null).then(() => announce(t("Change saved"), undo));
  const field = (each: (typeof DURATIONS)[number], label: string, hint?: string) => (
    <Field
      key={`${chosen}/${each}`}
      {...{ name: each, label, hint }}
      initial={withoutUnit(own?.[each] ?? "", each.startsWith("keep") ? "d" : "s")}
      inputMode="decimal"
      placeholder={t("Default")}
    />
  );
  return (
    <Form
      submit={t("Save")}
      onSubmit={save}
      beside={
        item && (
          <button type="button" onClick={attempt(remove)}>
            {t("Remove")}
          </button>
        )
      }
    >
      {!item && <Field name="camera" label={t("Group or camera")} options={options} onValue={setChosen} />}
      {field("keep", t("Days to store everything"), t("Older footage is deleted, and undo does not bring it back."))}
      {field("keep_events", t("Days to store events"), t("0: no longer than everything else"))}
      {field("before_event", t("Seconds before an event"))}
      {field("after_event", t("Seconds after an event"))}
      {field("keep_key_frames", t("Days to store key frames"), t("One picture every few seconds, without sound"))}
    </Form>
  );
}
