// The one editor of an alert, which the API calls a notification rule. A sentence and the fields
// edit the same condition.
import { useState } from "preact/hooks";
import { ApiError, api } from "../api";
import { ActionFields, readActions } from "./ActionFields";
import { AlertPreview } from "./AlertPreview";
import { announce, attempt } from "../ui/Dialog";
import { Check, Field, Form, Values, newId } from "../ui/Form";
import { ConditionFields } from "./ConditionFields";
import { Draft, FieldsProps } from "./partFields";
import { LANGUAGES, language, t } from "../i18n";
import { MODES, PARTS, triggerOf, useSentence, without } from "./parts";
import { NotificationRuleOut } from "../operations";
import { SentenceForm, useSentenceReader } from "./SentenceForm";
import { isOperator, useShared } from "../session";
import "./alerts.css";

const MAX_NAME_LENGTH = 100;

const OBSTACLES: Record<NonNullable<NotificationRuleOut["obstacle"]>, string> = {
  no_camera: t("This alert cannot fire: it has no camera."),
  no_zone: t("This alert cannot fire: its zone or rule is gone."),
  other_objects: t("This alert cannot fire: its zone is for other objects."),
  no_search: t("This alert cannot fire: its saved search is gone."),
};

/** Why an alert cannot fire, or not everywhere; else empty. */
export function describeObstacle({ obstacle, warning = "", outdated_regions: regions = [] }: NotificationRuleOut): string {
  if (obstacle) return OBSTACLES[obstacle];
  return regions.length ? t("This alert does not fire in {0}: upgrade Kilocam there.", regions.join(", ")) : warning;
}

/** What decides when an alert fires. Fields that this page does not know stay in it. */
function conditionsOf(alert: Draft) {
  const { id, user, paused_until, language, other_language, turn, ...rest } = alert;
  const { service_names, webhook_host, last_fired, obstacle, outdated_regions, warning, note, ...conditions } = rest;
  return conditions;
}

/** Store an alert as the server has listed it; its services and its webhook stay. */
export const putAgain = ({ service_names, webhook_host, last_fired, obstacle, outdated_regions, warning, note, ...rule }: NotificationRuleOut) =>
  api("put_notification_rule", rule);

/** The page never gets the addresses of services and webhooks, so it cannot bring them back. */
export async function removeAlert(alert: NotificationRuleOut, reload?: () => void): Promise<void> {
  const isFinal = alert.service_names.length || alert.webhook_host || alert.trigger === "search";
  if (isFinal && !confirm(t("Remove {0}?", alert.name))) return;
  await api("remove_notification_rule", { id: alert.id }).then(reload);
  announce(t("{0} was removed", alert.name), isFinal ? undefined : () => putAgain(alert).then(reload));
}

/** `alert` is a stored one, or the start of a new one. `sentence` is read at once. */
export type AlertStart = { alert?: Draft; sentence?: string };

export function AlertForm({ alert: given = {}, sentence, reload }: AlertStart & { reload?: () => void }) {
  const { session } = useShared();
  const stored = given.id ? (given as NotificationRuleOut) : undefined;
  const [alert, setAlert] = useState(given);
  const [readCount, setReadCount] = useState(0);
  const said = useSentence(alert);
  const name = alert.name?.trim() || [...said.slice(0, -1)].slice(0, MAX_NAME_LENGTH).join("");
  const change = (fields: Draft) => setAlert({ ...alert, ...fields });
  const reader = useSentenceReader(sentence, ({ name, ...condition }) => {
    setAlert((before) => ({ ...without(before, PARTS), ...condition, name: stored ? before.name : name }));
    setReadCount((count) => count + 1);
  });
  const save = async (values: Values) => {
    const id = stored?.id ?? newId();
    const rule = { ...conditionsOf(alert), ...readDelivery(values), ...readActions(values), name };
    const saved = await api("put_notification_rule", { ...rule, id, paused_until: stored?.paused_until });
    reload?.();
    const changesServices = stored && rule.services && rule.services.length + stored.service_names.length;
    const changesWebhook = stored && rule.webhook !== null && (rule.webhook || stored.webhook_host);
    const undo = () => (stored ? putAgain(stored) : api("remove_notification_rule", { id })).then(reload);
    const done = stored ? t("Change saved") : t("The alert is on.");
    announce(describeObstacle(saved) || done, changesServices || changesWebhook ? undefined : undo);
  };
  const saveSearch = async () => {
    if (triggerOf(alert) !== "event") throw ApiError.at("trigger", t("A saved search can only wait for something that is seen."));
    const { name: typed, trigger, mode, quiet_s, per_camera, ...condition } = conditionsOf(alert);
    const { note } = await api("save_search", { name, condition });
    reload?.();
    announce(`${t("The search is saved. Its matches appear in Alerts, and go to outputs.")} ${note ?? ""}`);
  };
  const submit = async (values: Values) => {
    if (reader.isUnread) throw Error((await reader.read()) || t("Your sentence has filled the form. Check it, and save again."));
    await (session.user && !values.text("only_search") ? save(values) : saveSearch());
  };
  const beside = stored && (
    <button type="button" onClick={attempt(() => removeAlert(stored, reload))}>
      {t("Remove")}
    </button>
  );
  return (
    <div class="form alert-form">
      <SentenceForm {...reader} />
      <Form submit={t("Save")} onSubmit={submit} beside={beside}>
        <Field key={readCount} name="name" label={t("Name")} initial={alert.name} placeholder={name} onValue={(name) => change({ name })} />
        <ConditionFields key={`condition ${readCount}`} {...{ alert, setAlert }} />
        {session.user ? (
          <>
            <GroupingFields {...{ alert, change }} />
            <DeliveryFields {...given} />
            <ActionFields {...given} />
          </>
        ) : (
          <p class="dim">{t("This saves a search, which notifies nobody. For messages, sign in as a person.")}</p>
        )}
        <div class="alert-summary" aria-live="polite">
          <p data-testid="alert-sentence">{said}</p>
          <AlertPreview rule={{ ...conditionsOf(alert), name: "preview" }} />
        </div>
      </Form>
    </div>
  );
}

function GroupingFields({ alert, change }: FieldsProps) {
  return (
    <details>
      <summary>{t("Mode and grouping")}</summary>
      <Field
        name="mode"
        label={t("Mode")}
        options={[["always", t("Always")], ...MODES]}
        initial={alert.mode}
        onValue={(mode) => change({ mode } as Draft)}
      />
      <Field
        name="quiet_s"
        label={t("Quiet seconds before a new message")}
        type="number"
        min={0}
        max={900}
        initial={String(alert.quiet_s ?? 120)}
        onValue={(seconds) => change({ quiet_s: Number(seconds) })}
      />
      <Check
        name="per_camera"
        label={t("A message for each camera")}
        initial={alert.per_camera}
        onValue={(per_camera) => change({ per_camera })}
      />
    </details>
  );
}

function readDelivery({ text }: Values) {
  const services = text("services").split(/\s+/).filter(Boolean);
  return { services: services.length || !text("keep_services") ? services : null, language: text("language") };
}

function DeliveryFields({ service_names: services = [], ...rule }: Partial<NotificationRuleOut>) {
  const { session } = useShared();
  const spoken = rule.other_language || rule.language || language;
  return (
    <details>
      <summary>{t("Language and services")}</summary>
      <Field
        name="language"
        label={t("Language of the messages")}
        options={Object.entries({ [spoken]: spoken, ...LANGUAGES })}
        initial={spoken}
      />
      {!!services.length && (
        <Check name="keep_services" label={t("Also send to {0}", services.join(", "))} initial />
      )}
      {session.role === "admin" && (
        <Field
          name="services"
          label={t("Other services")}
          type="lines"
          hint={t(
            "Apprise addresses, one in each line, such as ntfys://host/topic. They replace the present ones.",
          )}
        />
      )}
      {!rule.id && isOperator(session) && (
        <Check name="only_search" label={t("Send no message: only save a search, whose matches go to outputs")} />
      )}
    </details>
  );
}
