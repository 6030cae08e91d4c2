// The clock at the cameras: confirmed at first run, and changed in the settings.
import { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { api } from "../api";
import { Field, Form, Option, Pending, Values } from "../ui/Form";
import { BROWSER_ZONE, describeClock, differsFromBrowser, ianaName, zoneLabel } from "../format";
import { FromFile } from "./FromFile";
import { TimeZoneOut } from "../operations";
import { ownsInstallation, restart, useShared } from "../session";
import { useLoad } from "../ui/useLoad";
import { t } from "../i18n";

/** Where nobody has named a zone, the browser's is the better guess: servers often have UTC. */
const proposed = ({ source, timezone }: TimeZoneOut): string => (source === "machine" ? BROWSER_ZONE : timezone);

function TimeZoneField({ present }: { present: TimeZoneOut }) {
  const [zone, setZone] = useState(proposed(present));
  const names = [...Intl.supportedValuesOf("timeZone").map(ianaName), "UTC", BROWSER_ZONE];
  const options = [...new Set([...names, present.timezone, present.default])]
    .sort()
    .map((name): Option => [name, name.replaceAll("_", " ")]);
  return (
    <Field
      name="timezone"
      label={t("Time zone of the cameras")}
      options={options}
      initial={zone}
      onValue={setZone}
      hint={describeClock(zone)}
    />
  );
}

/** The zone of the settings file is not stored, so that a change of the file still applies. */
const saveTimeZone = (zone: string, { default: fallback, is_default_set }: TimeZoneOut) =>
  api("set_timezone", { timezone: is_default_set && zone === fallback ? "" : zone });

/** The settings file decides for the owner's cameras; those of further tenants may be elsewhere. */
export function TimeZoneForm({ next, beside }: { next?: string; beside?: ComponentChildren }) {
  const { session } = useShared();
  const { data: present, trouble } = useLoad(() => api("get_timezone", {}));
  if (!present) return <Pending trouble={trouble} />;
  const isFixed = present.source === "settings" && ownsInstallation(session);
  const content = (
    <>
      <p>{t("Alerts, searches and questions follow this clock. Now it is {0}.", zoneLabel(present.timezone))}</p>
      {isFixed ? <FromFile setting="site.timezone" /> : <TimeZoneField present={present} />}
    </>
  );
  if (isFixed && !next) return content;
  const save = async ({ text }: Values) => {
    if (!isFixed) await saveTimeZone(text("timezone"), present);
    restart(next);
  };
  return (
    <Form submit={next ? t("Continue") : t("Save")} onSubmit={save} beside={beside}>
      {content}
    </Form>
  );
}

export const TimeZoneSettings = () => (
  <div class="narrow form">
    <TimeZoneForm />
  </div>
);

/** A line on every page for administrators, while the zone is only the server's and not theirs. */
export function TimeZoneWarning() {
  const { session } = useShared();
  const wanted = session.role === "admin" && differsFromBrowser(session.timezone);
  const { data } = useLoad(async () => (wanted ? await api("get_timezone", {}) : null), [session.timezone]);
  if (data?.source !== "machine") return null;
  return (
    <p class="trouble banner" data-testid="zone-warning">
      {t("Alerts and answers follow the server's clock: {0}.", zoneLabel(data.timezone))}{" "}
      <a href="#/settings/time">{t("Confirm the time zone")}</a>
    </p>
  );
}
