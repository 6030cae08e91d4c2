// An alert, which the API calls a notification rule: what, where, when, and to which services.
import { useState } from "preact/hooks";
import { api } from "../api";
import { ActionFields, readActions } from "./ActionFields";
import { className } from "../ui/classes";
import { AlertPreview } from "./AlertPreview";
import { announce, attempt } from "../ui/Dialog";
import { Check, Choices, Field, Form, Option, Values, cameraOptions, newId, plain } from "../ui/Form";
import { cameraZone, describeClock } from "../format";
import { LANGUAGES, language, t } from "../i18n";
import { ActiveHours, NotificationRuleOut, Operations } from "../operations";
import { FAULT_NAMES } from "../player/CameraFaults";
import { groupsOf, isOperator, useShared } from "../session";
import { titleZone } from "../rules/useZoneTitle";
import { useExternalClasses } from "../events/useExternalClasses";
import { useLoad } from "../ui/useLoad";

type Given = Operations["put_notification_rule"][0];
export const FAULTS: Option[] = [
  ...Object.entries(FAULT_NAMES),
  ["disk", t("Footage is not stored")],
  ["no_analysis", t("No analysis")],
];
/** Rules name most faults as the classes of their events. */
const isClass = (fault: string): boolean => fault in FAULT_NAMES && fault !== "offline";
export const MODES: Option[] = [
  ["home", t("Home")],
  ["away", t("Away")],
];
const TRIGGERS: Option[] = [
  ["event", t("Something is seen")],
  ["plate", t("A number plate is read")], // stored as an event with `plates`
  ["search", t("A saved search finds something")],
  ["health", t("A camera has a fault")],
];
const CLASSES: Option[] = [
  ["person", t("People")],
  ["vehicle", t("Vehicles")],
  ["animal", t("Animals")],
  ["unknown", t("Unknown things")],
  ["motion", t("The camera’s motion alarm")],
  ["line", t("The camera’s line alarm")],
  ["input", t("The camera’s alarm input")],
  ["doorbell", t("Doorbell")],
  ["package", t("The camera’s package alarm")],
];
export const classOption = (label: string): Option =>
  CLASSES.find(([each]) => each === label) ?? [label, className(label, 2)];
export const PLATES: Option[] = [
  ["listed", t("A plate on the list")],
  ["unlisted", t("A plate that is not on the list")],
];
export const DAYS = [0, 1, 2, 3, 4, 5, 6].map((day): Option => [
  String(day),
  new Date(2024, 0, 1 + day).toLocaleDateString(language, { weekday: "short" }), // from a Monday on
]);

export const OBSTACLES: Record<NonNullable<NotificationRuleOut["obstacle"]>, string> = {
  no_camera: t("This alert cannot fire: it has no camera."),
  no_zone: t("This alert cannot fire: its zone is gone."),
  other_objects: t("This alert cannot fire: its zone is for other objects."),
  no_search: t("This alert cannot fire: its saved search is gone."),
};

/** Store a rule as the server has listed it; its services and its webhook stay. */
export const putRuleAgain = ({ service_names, webhook_host, last_fired, obstacle, ...rule }: NotificationRuleOut) =>
  api("put_notification_rule", rule);

export const readHours = ({ text, all }: Values): Required<ActiveHours> => ({
  start: text("start") || "00:00",
  end: text("end") || "00:00",
  days: all("days").map(Number),
});

export function HoursFields({ hours, zone }: { hours?: ActiveHours | null; zone: string }) {
  const clock = describeClock(zone);
  return (
    <>
      <Field name="start" label={t("From")} type="time" initial={hours?.start} hint={clock} />
      <Field name="end" label={t("Until")} type="time" initial={hours?.end} hint={clock} />
      <Choices
        name="days"
        label={t("Days")}
        options={DAYS}
        initial={hours?.days?.map(String) ?? DAYS.map(([day]) => day)}
      />
    </>
  );
}

function ruleOf(values: Values): Omit<Given, "id"> {
  const { text, all } = values;
  const services = text("services").split(/\s+/).filter(Boolean);
  return {
    name: text("name"),
    trigger: text("trigger").replace("plate", "event") as Given["trigger"],
    plates: text("plates") as Given["plates"],
    plate_lists: all("plate_lists"),
    classes: [...all("classes"), ...all("faults").filter(isClass)],
    zones: all("zones"),
    search: text("search"),
    faults: all("faults").filter((fault) => !isClass(fault)) as Given["faults"],
    cameras: all("cameras"),
    groups: all("groups"),
    hours: readHours(values),
    mode: text("mode") as Given["mode"],
    quiet_s: Number(text("quiet_s")),
    per_camera: !!text("per_camera"),
    services: services.length || !text("keep_services") ? services : null,
    language: text("language"),
  };
}

/** What decides when an alert fires. */
function conditionsOf(values: Values) {
  const { services, language, ...conditions } = ruleOf(values);
  return { ...conditions, name: "preview" };
}

/** The zones of the chosen cameras and groups, or of all cameras; each with its cameras. */
export function useZoneOptions(chosen: string[], groups: string[]): Option[] {
  const { cameras } = useShared();
  const zones = useLoad(() => api("list_zones", {})).data?.items ?? [];
  const isAll = !chosen.length && !groups.length;
  const watched = new Map(
    cameras
      .filter((each) => isAll || chosen.includes(each.id) || each.groups.some((name) => groups.includes(name)))
      .map(({ id, name }) => [id, name]),
  );
  const found = new Map<string, string[]>();
  for (const { name, camera } of zones)
    if (watched.has(camera)) found.set(name, [...(found.get(name) ?? []), camera]);
  return [...found].map(([name, at]) => {
    const where = at.length > 2 ? t("{0} cameras", at.length) : at.map((id) => watched.get(id)).join(", ");
    return [name, `${titleZone(zones, name, at)} (${where})`];
  });
}

export function RuleForm({
  rule = {},
  reload,
}: {
  rule?: Partial<NotificationRuleOut>;
  reload?: () => void;
}) {
  const { session, cameras } = useShared();
  const [trigger, setTrigger] = useState<string>(rule.plates ? "plate" : (rule.trigger ?? "event"));
  const lists = useLoad(async () => (isOperator(session) ? (await api("list_plate_lists", {})).items : []));
  const searches = useLoad(() => api("list_searches", {})).data?.items.map(({ name }) => name);
  const [places, setPlaces] = useState({ cameras: rule.cameras ?? [], groups: rule.groups ?? [] });
  const zones = useZoneOptions(places.cameras, places.groups);
  const classes = useExternalClasses(CLASSES.map(([label]) => label));
  const { id = newId(), service_names: services = [], hours } = rule;
  const undo = () =>
    (rule.id ? putRuleAgain(rule as NotificationRuleOut) : api("remove_notification_rule", { id })).then(
      reload,
    );
  // The page never gets the addresses of services and webhooks, so it cannot bring them back.
  const save = async (values: Values) => {
    const given = { ...ruleOf(values), ...readActions(values) };
    const { obstacle } = await api("put_notification_rule", { ...given, id, paused_until: rule.paused_until });
    reload?.();
    const changesServices = rule.id && given.services && given.services.length + services.length;
    const changesWebhook = rule.id && given.webhook !== null && (given.webhook || rule.webhook_host);
    announce(obstacle ? OBSTACLES[obstacle] : t("Change saved"), changesServices || changesWebhook ? undefined : undo);
  };
  const remove = async () => {
    const isFinal = services.length || rule.webhook_host;
    if (isFinal && !confirm(t("Remove {0}?", rule.name))) return;
    await api("remove_notification_rule", { id }).then(reload);
    announce(t("{0} was removed", rule.name), isFinal ? undefined : undo);
  };
  return (
    <Form
      submit={t("Save")}
      onSubmit={save}
      beside={
        rule.id && (
          <button type="button" onClick={attempt(remove)}>
            {t("Remove")}
          </button>
        )
      }
    >
      <Field name="name" label={t("Name")} initial={rule.name} required />
      <Field
        name="trigger"
        label={t("Send a message when")}
        options={TRIGGERS}
        initial={trigger}
        onValue={setTrigger}
      />
      {trigger === "event" && (
        <Choices
          name="classes"
          label={t("Objects (none chosen: all recognised ones)")}
          options={classes.map(classOption)}
          initial={rule.classes ?? ["person"]}
        />
      )}
      {trigger === "plate" && (
        <>
          <Field
            name="plates"
            label={t("Plates")}
            options={PLATES}
            initial={rule.plates || "unlisted"}
            hint={t("A plate that differs in one character counts as on the list.")}
          />
          <Choices
            name="plate_lists"
            label={t("Lists (none chosen: all)")}
            options={(lists.data ?? []).map(({ id, name }) => [id, name])}
            initial={rule.plate_lists}
          />
        </>
      )}
      {trigger === "search" && searches && (
        <Field
          name="search"
          label={t("Saved search")}
          options={plain(searches)}
          initial={rule.search || undefined}
          hint={t("Search, then choose “Alert me”.")}
        />
      )}
      {trigger === "health" && (
        <Choices
          name="faults"
          label={t("Faults (none chosen: all)")}
          options={FAULTS}
          initial={[...(rule.faults ?? []), ...(rule.classes ?? [])]}
        />
      )}
      <Choices
        name="cameras"
        label={t("Cameras (none chosen: all)")}
        options={cameraOptions(cameras)}
        initial={rule.cameras}
        onValue={(cameras) => setPlaces({ ...places, cameras })}
      />
      <Choices
        name="groups"
        label={t("Groups")}
        options={plain(groupsOf(cameras))}
        initial={rule.groups}
        onValue={(groups) => setPlaces({ ...places, groups })}
      />
      {trigger !== "health" && (
        <Choices name="zones" label={t("Only in these zones")} options={zones} initial={rule.zones} />
      )}
      <details>
        <summary>{t("Times and grouping")}</summary>
        <HoursFields hours={hours} zone={cameraZone()} />
        <Field
          name="mode"
          label={t("Mode")}
          options={[["always", t("Always")], ...MODES]}
          initial={rule.mode}
        />
        <Field
          name="quiet_s"
          label={t("Quiet seconds before a new message")}
          type="number"
          min={0}
          max={900}
          initial={String(rule.quiet_s ?? 120)}
        />
        <Check name="per_camera" label={t("A message for each camera")} initial={rule.per_camera} />
      </details>
      <DeliveryFields {...rule} />
      <ActionFields {...rule} />
      <AlertPreview read={(values) => conditionsOf(values)} />
    </Form>
  );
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
    </details>
  );
}
