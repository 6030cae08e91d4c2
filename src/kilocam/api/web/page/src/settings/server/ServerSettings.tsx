// The settings of the server: the list of their forms, and one form.
import { ChevronRight } from "lucide-preact";
import { useState } from "preact/hooks";
import { api } from "../../api";
import { Pending, Trouble, labelsOf } from "../../ui/Form";
import { SettingField } from "../../operations";
import { SettingsForm } from "./SettingsForm";
import { FORMS, FormName } from "./words";
import { textOf } from "./fieldText";
import { useLoad } from "../../ui/useLoad";
import { LANGUAGES, t } from "../../i18n";
import "./server.css";

const APPLYING_MS = 1000;

/** It asks again while processes restart; the one that answers is among them. */
const useForms = () =>
  useLoad(
    () => api("get_settings_forms", {}),
    [],
    (loaded) => (!loaded || loaded.is_applying ? APPLYING_MS : 0),
  );

const summarise = (field: SettingField): string =>
  labelsOf(textOf(field).split("\n"), field.key === "site.language" ? Object.entries(LANGUAGES) : []).join(", ") || t("Off");

export function ServerSettings() {
  const { data, trouble } = useForms();
  if (!data) return <Pending trouble={trouble} />;
  return (
    <ul class="rows server-forms">
      {Object.entries(FORMS).map(([name, { title, Icon, summary }]) => (
        <li key={name}>
          <a href={`#/settings/${name}`}>
            <Icon aria-hidden="true" />
            <span class="row-text">
              <b>{title}</b>
              <small>{summarise(data.items.find(({ key }) => key === summary)!)}</small>
            </span>
            <ChevronRight aria-hidden="true" />
          </a>
        </li>
      ))}
    </ul>
  );
}

export function ServerForm({ name }: { name: FormName }) {
  const { data, trouble, reload } = useForms();
  const [before, setBefore] = useState<typeof data>(); // as it was at the last saving
  const [hasFailedTest, setHasFailedTest] = useState(false);
  if (!data) return <Pending trouble={trouble} />;
  const fields = data.items.filter(({ form }) => form === name);
  const isApplying = data.is_applying || data === before;
  const isSaved = !isApplying && !!before && !data.undone;
  const saved = (hasFailed: boolean) => {
    setHasFailedTest(hasFailed);
    setBefore(data);
    reload();
  };
  return (
    <div class="narrow form">
      <p class="dim">{FORMS[name].about}</p>
      {data.is_shared && <p>{t("This installation has several machines. Set these keys in the settings file of each, and restart it.")}</p>}
      <SettingsForm key={JSON.stringify(fields)} {...{ name, fields }} isShared={data.is_shared} onSaved={saved} />
      <p role="status" class="server-state">
        {isApplying ? t("Applying the change…") : isSaved && !hasFailedTest && t("Saved, and in use.")}
      </p>
      {isSaved && hasFailedTest && <Trouble text={t("Saved, but the test of these settings has failed.")} />}
      {!isApplying && data.undone && <Trouble text={t("The last change was undone: {0}", data.undone)} />}
    </div>
  );
}
