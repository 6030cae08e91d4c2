// One slider for how long footage stays, with a forecast that follows it.
import { ComponentChildren } from "preact";
import { useEffect, useState } from "preact/hooks";
import { ApiError, api } from "../../api";
import { DURATIONS, FIELD_TEXTS, FOR_EVER_DAYS, daysOf, describeRule, fromField, inWords, toField } from "./durations";
import { DefaultRetentionOut, Operations } from "../../operations";
import { Field, Form, Trouble } from "../../ui/Form";
import { Forecast } from "./Forecast";
import { FromFile } from "../FromFile";
import { OwnKeeps } from "./OwnKeeps";
import { confirmDefaultLoss } from "../footageLoss";
import { formatBytes } from "../../format";
import { useLoad } from "../../ui/useLoad";
import { t } from "../../i18n";
import "./storage.css";

type Change = Operations["change_default_retention"][0];
type Editing = { present: DefaultRetentionOut; edit: (more: Change) => void };
type Given = {
  submit: string;
  onSaved: () => void;
  beside?: ComponentChildren;
  /** The slider is meant for all cameras, also for imported ones with a time of their own. */
  isFirstRun?: boolean;
  /** Changes when the exceptions have changed. */
  round?: number;
};

const STOPS = [1, 2, 3, 4, 5, 6, 7, 10, 14, 21, 30, 45, 60, 90, 180, 365, FOR_EVER_DAYS];
const RENEW_MS = 3000;
const SETTLE_MS = 80;

/** `diskBytes` stands for a size limit that was cleared, as an address has no `null`. */
function useForecast(change: Change, diskBytes?: number) {
  const [asked, setAsked] = useState(change);
  useEffect(() => {
    const timer = setTimeout(() => setAsked(change), SETTLE_MS);
    return () => clearTimeout(timer);
  }, [change]);
  // The second request needs no database.
  const load = () =>
    api("forecast_default_retention", asked.max_bytes === null ? { ...asked, max_bytes: diskBytes } : asked).catch((error: ApiError) =>
      error.status === 503 ? api("get_retention", {}) : Promise.reject(error),
    );
  return useLoad(load, [asked], RENEW_MS).data;
}

export function DefaultRetention({ submit, onSaved, beside, isFirstRun, round }: Given) {
  const { data, trouble } = useLoad(() => api("get_default_retention", {}), [round]);
  const [saved, setSaved] = useState<DefaultRetentionOut>();
  useEffect(() => setSaved(undefined), [data]);
  const [change, setChange] = useState<Change>({});
  const present = saved ?? data;
  const space = useForecast(change, present?.disk_bytes);
  const limit = change.max_bytes === undefined && !present?.follows_disks ? present?.max_bytes : change.max_bytes;
  const forecast = space && <Forecast space={space} limit={limit ?? 0} />;
  if (!present?.may_change)
    return (
      <div class="form">
        <Trouble text={trouble} />
        {present && (
          <div class="row-text">
            <b>{describeRule(present.rule)}</b>
            <small>{t("The owner of this installation chooses the default.")}</small>
          </div>
        )}
        {forecast}
      </div>
    );
  const edit = (more: Change) => setChange((before) => ({ ...before, ...more }));
  const isForAll = !!isFirstRun && present.own_keeps.some((each) => !each.in_settings);
  const slide = (more: Change) => edit(isForAll ? { for_all_cameras: change.for_all_cameras ?? true, ...more } : more);
  const save = async () => {
    if (Object.keys(change).length) {
      await confirmDefaultLoss(change);
      setSaved(await api("change_default_retention", change));
      setChange({});
    }
    onSaved();
  };
  return (
    <Form {...{ submit, beside }} onSubmit={save}>
      <KeepSlider present={present} edit={slide} keep={change.keep ?? present.rule.keep!} />
      <OwnKeeps
        own={present.own_keeps}
        isForAll={!!change.for_all_cameras}
        onChoice={(for_all_cameras) => edit({ for_all_cameras })}
      />
      {forecast}
      <MoreValues {...{ present, edit }} />
    </Form>
  );
}

function KeepSlider({ present, edit, keep }: Editing & { keep: string }) {
  const all = new Set([...STOPS.map((days) => `${days}d`), present.rule.keep!]);
  const stops = [...all].sort((a, b) => daysOf(a) - daysOf(b));
  const isFixed = present.in_settings.includes("keep");
  const { keep_events, keep_key_frames } = present.rule;
  return (
    <div class="keep-slider" data-testid="default-retention">
      <label for="keep">{t("Keep footage for")}</label>
      <strong>{inWords(keep)}</strong>
      <input
        id="keep"
        type="range"
        max={stops.length - 1}
        value={stops.indexOf(keep)}
        aria-valuetext={inWords(keep)}
        disabled={isFixed}
        onInput={({ currentTarget }) => edit({ keep: stops[currentTarget.valueAsNumber] })}
      />
      {!!(daysOf(keep_events) || daysOf(keep_key_frames)) && <small>{describeRule({ ...present.rule, keep })}</small>}
      {isFixed && <FromFile setting="storage.keep" />}
    </div>
  );
}

function MoreValues({ present, edit }: Editing) {
  const { rule, in_settings, max_bytes, follows_disks, disk_bytes, machines_with_limit: machines } = present;
  const fixed = (label: string, value: string, key: string) => (
    <div class="row-text" key={key}>
      <b>{label}</b>
      {value}
      <FromFile setting={`storage.${key}`} />
    </div>
  );
  return (
    <details>
      <summary>{t("Size limit, and keeping events longer")}</summary>
      <div class="more-values">
        {in_settings.includes("max_bytes") ? (
          fixed(t("Size limit in GB"), formatBytes(max_bytes), "max_size")
        ) : (
          <Field
            name="max_bytes"
            label={t("Size limit in GB")}
            type="number"
            step="any"
            min={0.001}
            placeholder={t("Follows the disks: {0}", formatBytes(disk_bytes))}
            initial={follows_disks ? "" : String(max_bytes / 1e9)}
            onValue={(text) => edit({ max_bytes: text ? Math.round(Number(text) * 1e9) : null })}
            hint={
              machines.length
                ? t("These machines follow their own settings file: {0}", machines.join(", "))
                : t("For each machine. Beyond it, the oldest footage goes first.")
            }
          />
        )}
        {DURATIONS.slice(1).map((name) =>
          in_settings.includes(name) ? (
            fixed(FIELD_TEXTS[name].label, toField(name, rule[name]), name)
          ) : (
            <Field
              key={name}
              name={name}
              {...FIELD_TEXTS[name]}
              inputMode="decimal"
              initial={toField(name, rule[name])}
              onValue={(text) => edit({ [name]: fromField(name, text) })}
            />
          ),
        )}
      </div>
    </details>
  );
}
