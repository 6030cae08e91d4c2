// The switches for functions that can identify people.
import { useState } from "preact/hooks";
import { api } from "../api";
import { Check, Form, Pending } from "../ui/Form";
import { useLoad } from "../ui/useLoad";
import { t } from "../i18n";

export function PrivacySettings() {
  const { data: present, trouble } = useLoad(() => api("get_privacy", {}));
  const [saved, setSaved] = useState(false);
  if (!present) return <Pending trouble={trouble} />;
  return (
    <div class="narrow form" onInput={() => setSaved(false)}>
      <Form
        submit={t("Save")}
        beside={<span role="status">{saved && t("Saved.")}</span>}
        onSubmit={async (values) => {
          await api("set_privacy", { plates: values.has("plates"), routes: values.has("routes") });
          setSaved(true);
        }}
      >
        <p>{t("These functions can tell who was where. Check whether your law allows them.")}</p>
        <Check name="plates" label={t("Read number plates")} initial={present.plates} />
        <small class="dim">{t("Off: no plate is read, and stored plates are neither shown nor found.")}</small>
        <Check name="routes" label={t("Follow people and vehicles")} initial={present.routes} />
        <small class="dim">{t("Off: routes, similar events and search by a picture are refused.")}</small>
        <p>
          <a href="#/settings/names">{t("Faces are switched on for each camera, in Known people.")}</a>
        </p>
      </Form>
    </div>
  );
}
