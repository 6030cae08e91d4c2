// Adds or changes an output. The server never sends its secret back, so empty fields keep it.
import { useState } from "preact/hooks";
import { api } from "../../api";
import { announce, attempt } from "../../ui/Dialog";
import { Check, Choices, Field, Form, Option, Values } from "../../ui/Form";
import { Operations, OutputOut } from "../../operations";
import { className } from "../../ui/classes";
import { slug } from "../../format";
import { useExternalClasses } from "../../events/useExternalClasses";
import { t } from "../../i18n";

type Sent = Operations["add_output"][0];
type Given = { output?: OutputOut; kinds: string[]; reload: () => void };

export const KINDS: Record<string, { title: string; example?: string }> = {
  webhook: { title: "Webhook", example: "https://example.com/kilocam" },
  mqtt: { title: "MQTT, Home Assistant", example: "mqtt://192.168.1.5:1883" },
  kafka: { title: "Kafka", example: "kafka://broker:9092/topic" },
  parquet: { title: "Parquet" },
};
const CLASSES = ["person", "vehicle", "animal", "unknown", "sound", "package", "state"];
const SASL_MECHANISMS = ["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"].map((each): Option => [each === "PLAIN" ? "" : each, each]);

const valuesOf = ({ text, all }: Values) => ({
  url: text("url").trim(),
  user: text("user"),
  secret: text("secret"),
  sasl_mechanism: (text("user") && text("sasl_mechanism")) as Sent["sasl_mechanism"],
  classes: all("classes"),
  alerts: !!text("alerts"),
  unmasked: !!text("unmasked"),
  pictures: !!text("pictures"),
  live: !!text("live"),
  switches: !!text("switches"),
  discovery_prefix: text("discovery_prefix").trim(),
  since: text("since") ? ("all" as const) : ("now" as const),
  every: text("every").trim().replace(/\d$/, "$&m") || null,
});

export function OutputForm({ output, kinds, reload }: Given) {
  const [kind, setKind] = useState<string>(output?.kind ?? "webhook");
  const classes = useExternalClasses(CLASSES).map((each): Option => [each, className(each, 2)]);
  const save = async (values: Values) => {
    const name = output?.name ?? slug(values.text("name"));
    await api(output ? "change_output" : "add_output", { ...valuesOf(values), name, kind: kind as Sent["kind"] });
    reload();
    announce(output ? t("Change saved") : t("{0} was added", name));
  };
  const remove = async ({ name }: OutputOut) => {
    if (!confirm(t("Remove {0}?", name))) return;
    await api("remove_output", { name }).then(reload);
    announce(t("{0} was removed", name));
  };
  const removal = output && (
    <button type="button" onClick={attempt(() => remove(output))}>
      {t("Remove")}
    </button>
  );
  const options = kinds.map((each): Option => [each, KINDS[each]!.title]);
  return (
    <Form submit={t("Save")} onSubmit={save} beside={removal}>
      {!output && <Field name="name" label={t("Name")} required />}
      {!output?.kind && <Field name="kind" label={t("Send to")} options={options} onValue={setKind} />}
      <ReceiverFields key={kind} {...{ kind, output }} />
      <Choices name="classes" label={t("Only these events")} options={classes} initial={output?.classes} />
      {kind === "webhook" && <Check name="alerts" label={t("Only matches of alerts from Search")} initial={output?.alerts} />}
      {kind === "mqtt" && (
        <>
          <Check name="pictures" label={t("Send each camera's last picture to everybody on this broker")} initial={output?.pictures} />
          <Check name="live" label={t("Send each camera's live picture to everybody on this broker")} initial={output?.live} />
          <Check name="switches" label={t("Let everybody on this broker switch the mode and mute cameras")} initial={output?.switches} />
          <Field name="discovery_prefix" label={t("Discovery prefix of Home Assistant")} placeholder="homeassistant" initial={output?.discovery_prefix} />
        </>
      )}
      <Check name="unmasked" label={t("Also send what masks and blurs hide")} initial={output?.unmasked} />
      {!output && (
        <Check
          key={`since-${kind}`}
          name="since"
          label={t("Begin with all stored events")}
          initial={["kafka", "parquet"].includes(kind)}
        />
      )}
    </Form>
  );
}

function ReceiverFields({ kind, output }: { kind: string; output?: OutputOut }) {
  const isHook = kind === "webhook";
  if (kind === "parquet")
    return (
      <Field
        name="every"
        label={t("Minutes between two files")}
        initial={output?.every?.replace(/^(\d+)m$/, "$1") ?? "1"}
        hint={t("The files go to the folder “outputs” in the data directory, and stay until you delete them.")}
      />
    );
  return (
    <>
      <Field
        name="url"
        label={t("Address")}
        inputMode="url"
        autocomplete="off"
        placeholder={output?.target || KINDS[kind]!.example}
        hint={output && t("Leave it empty to keep it. A new address needs the secret or password again.")}
        required={!output}
      />
      {!isHook && <Field name="user" label={t("User name")} initial={output?.user} autocomplete="off" />}
      <Field
        name="secret"
        label={isHook ? t("Secret") : t("Password")}
        type="password"
        autocomplete="new-password"
        placeholder={output && t("Unchanged")}
        hint={isHook ? t("16 characters or more. It signs each request.") : undefined}
      />
      {kind === "kafka" && <Field name="sasl_mechanism" label="SASL" options={SASL_MECHANISMS} initial={output?.sasl_mechanism} />}
    </>
  );
}
