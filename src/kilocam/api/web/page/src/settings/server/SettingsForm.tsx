// A form of the server's settings, made from their schema, with its test.
import { CircleCheck, CircleX } from "lucide-preact";
import { useEffect, useMemo, useRef, useState } from "preact/hooks";
import { api, streamed } from "../../api";
import { Check, Field, Form, Option, Values } from "../../ui/Form";
import { CheckOut, InstallationSettings, SettingField } from "../../operations";
import { FORMS, FormName, USUAL, VERDICTS } from "./words";
import { FromFile } from "../FromFile";
import { ON_OFF } from "../CameraFields";
import { textOf, valueOf } from "./fieldText";
import { useLoad } from "../../ui/useLoad";
import { LANGUAGES, t } from "../../i18n";

const BUILT_IN_DETECTOR = /^(yolox|ssdlite)-/;
const ABOUT_MODEL = /^(name a(nother)? model|give it \d+ tokens)/;
const REMOVE = "remove ";

/** The fields that differ, in the shape of the settings file. Locked fields are not among the values. */
function changesOf(fields: SettingField[], values: Values): InstallationSettings {
  const changes: Record<string, Record<string, unknown>> = {};
  for (const field of fields) {
    const [section, name] = field.key.split(".") as [string, string];
    const text = values.text(field.key);
    const isChanged = values.has(field.key) && text.replaceAll("\r", "") !== textOf(field);
    if (isChanged || values.has(REMOVE + field.key)) (changes[section] ??= {})[name] = isChanged ? valueOf(field, text) : null;
  }
  return changes;
}

type Given = { name: FormName; fields: SettingField[]; isShared: boolean; onSaved: (hasFailedTest: boolean) => void };

export function SettingsForm({ name, fields, isShared, onSaved }: Given) {
  const [checks, setChecks] = useState<CheckOut[]>();
  const failedChanges = useRef<string>(undefined);
  const leaving = useMemo(() => new AbortController(), []);
  useEffect(() => () => leaving.abort(), []);
  const send = async (values: Values) => {
    const changes = changesOf(fields, values);
    setChecks(undefined);
    if (values.has("test") || isShared) {
      const { items } = await streamed("test_settings", { form: name, changes }, leaving.signal);
      failedChanges.current = items.every(({ ok }) => ok) ? undefined : JSON.stringify(changes);
      return setChecks([...items].sort((a, b) => Number(a.ok) - Number(b.ok)));
    }
    await api("change_settings", changes);
    onSaved(failedChanges.current === JSON.stringify(changes));
  };
  const usual = Object.keys(USUAL).flatMap((key) => fields.filter((each) => each.key === key));
  const others = fields.filter((each) => !usual.includes(each));
  const show = (field: SettingField) => <SettingEntry key={field.key} {...{ field, fields, isShared }} />;
  return (
    <>
      <Form submit={isShared ? t("Test") : t("Save")} onSubmit={send} beside={!isShared && <button name="test">{t("Test")}</button>}>
        {usual.map(show)}
        {!!others.length && (
          <details>
            <summary>{t("More settings")}</summary>
            {others.map(show)}
          </details>
        )}
        {FORMS[name].gap && !isShared && <small>{FORMS[name].gap}</small>}
      </Form>
      <div role="status">{checks && <Checks checks={checks} />}</div>
    </>
  );
}

type EntryProps = { field: SettingField; fields: SettingField[]; isShared: boolean };

function SettingEntry({ field, fields, isShared }: EntryProps) {
  const { key, kind, choices, fixed_by, value } = field;
  const [label, example, hint] = USUAL[key] ?? [key];
  const isLocked = !!fixed_by || isShared;
  const described = <span lang="en">{field.description.replaceAll("`", "")}</span>;
  const props = {
    name: key,
    label,
    initial: textOf(field),
    disabled: isLocked,
    autocomplete: kind === "secret" ? "new-password" : "off",
    placeholder: kind === "secret" && value ? t("Saved, and never shown") : isLocked ? "" : example,
    hint: fixed_by ? <FromFile setting={key} isVariable={fixed_by === "environment"} /> : isShared ? <code>{key}</code> : key in USUAL ? hint : described,
  };
  if (key === "llm.model" && !isLocked) return <LanguageModelField {...{ props, fields }} />;
  if (key === "analysis.detector" && !isLocked) return <DetectorField props={props} />;
  const listed = choices.map((each): Option => [each, each || t("Default")]);
  const options = kind === "switch" ? ON_OFF : key === "site.language" ? Object.entries(LANGUAGES) : listed;
  const type = { secret: "password", list: "lines", table: "lines" }[kind as string];
  return (
    <>
      <Field {...props} type={type} options={options.length ? options : undefined} />
      {kind === "secret" && !!value && !isLocked && <Check name={REMOVE + key} label={t("Remove the saved one")} />}
    </>
  );
}

type FieldProps = Parameters<typeof Field>[0];

/** Offers the models of the server, and asks again when its address or key has been typed. */
function LanguageModelField({ props, fields }: { props: FieldProps; fields: SettingField[] }) {
  const box = useRef<HTMLDivElement>(null);
  const server = fields.filter(({ key }) => ["llm.base_url", "llm.api_key", "llm.proxy"].includes(key));
  const [changes, setChanges] = useState("{}");
  useEffect(() => {
    const form = box.current!.closest("form")!;
    const read = () => setChanges(JSON.stringify(changesOf(server, new Values(form))));
    form.addEventListener("change", read);
    return () => form.removeEventListener("change", read);
  }, []);
  const { data, trouble } = useLoad(async () => (await api("list_language_models", JSON.parse(changes))).items, [changes]);
  const models = (!trouble && data) || [];
  const hint = trouble || (!!models.length && t("This server has: {0}", models.slice(0, 5).join(", ") + (models.length > 5 ? ", …" : "")));
  return (
    <div ref={box}>
      <Field {...props} suggestions={models} hint={hint} />
    </div>
  );
}

function DetectorField({ props }: { props: FieldProps }) {
  const models = useLoad(() => api("list_model_catalogue", {})).data?.items ?? [];
  const names = models.filter((each) => (each.is_own || BUILT_IN_DETECTOR.test(each.name)) && each.state === "installed").map(({ name }) => name);
  return <Field {...props} options={[...new Set([props.initial!, ...names])].map((each) => [each, each])} />;
}

const reveal = (element: HTMLElement | null) => element?.scrollIntoView({ block: "nearest" });

function Checks({ checks }: { checks: CheckOut[] }) {
  if (!checks.length) return <p>{t("This is off, so there is nothing to test.")}</p>;
  return (
    <ul class="checks" ref={reveal}>
      {checks.map(({ name, ok, text, remedy }) => {
        // A server that does not answer says nothing about its model.
        const verdict = (ok || ABOUT_MODEL.test(remedy ?? "")) && VERDICTS[name]?.[ok ? 0 : 1];
        const Sign = ok ? CircleCheck : CircleX;
        return (
          <li key={name + text} class={ok ? "good" : "bad"}>
            <Sign role="img" aria-hidden={false} aria-label={ok ? t("Passed") : t("Failed")} />
            <span>
              <b>{verdict || <span lang="en">{name}:</span>}</b>{" "}
              <span lang="en">
                {text}
                {!ok && <small>{remedy}</small>}
              </span>
            </span>
          </li>
        );
      })}
    </ul>
  );
}
