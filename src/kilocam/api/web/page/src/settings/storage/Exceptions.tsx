// Groups and cameras that keep their footage longer or shorter than the default.
import { useState } from "preact/hooks";
import { Pencil, Plus } from "lucide-preact";
import { api } from "../../api";
import { announce, attempt, openDialog } from "../../ui/Dialog";
import { DURATIONS, DurationName, FIELD_TEXTS, describeRule, fromField, toField } from "./durations";
import { Field, Form, Option, Trouble, Values } from "../../ui/Form";
import { FromFile } from "../FromFile";
import { IconButton } from "../../ui/IconButton";
import { RetentionRuleOut } from "../../operations";
import { confirmLoss } from "../footageLoss";
import { useLoad } from "../../ui/useLoad";
import { useShared } from "../../session";
import { t } from "../../i18n";

/** `round` changes with the default, from which exceptions take the values that they leave open. */
export function Exceptions({ round, onChanged }: { round: number; onChanged: () => void }) {
  const { cameras, reloadCameras } = useShared();
  const rules = useLoad(() => api("list_retention_rules", {}), [round]);
  const changed = () => {
    rules.reload();
    reloadCameras();
    onChanged();
  };
  const items = rules.data?.items ?? [];
  const edit = (title: string, item?: RetentionRuleOut) =>
    openDialog(title, <ExceptionForm {...{ item, items, changed }} />);
  const row = (item: RetentionRuleOut) => {
    const camera = cameras.find((each) => each.id === item.camera);
    const name = item.group ? t("Group {0}", item.group) : (camera?.name ?? item.camera);
    return (
      <li key={`${item.group}/${item.camera}`}>
        <div class="row-text">
          <b>{name}</b>
          <small>{describeRule(item.rule)}</small>
        </div>
        {camera?.declared ? (
          <FromFile />
        ) : (
          <IconButton icon={Pencil} label={t("Change {0}", name)} onClick={() => edit(name, item)} />
        )}
      </li>
    );
  };
  const adding = t("Add an exception");
  return (
    <>
      <div class="bar">
        <h2 class="spread">{t("Exceptions")}</h2>
        <IconButton icon={Plus} label={adding} disabled={!rules.data} onClick={() => edit(adding)} showLabel />
      </div>
      <Trouble text={rules.trouble} />
      <ul class="rows" data-testid="retention-rules">
        {items.filter(({ own }) => DURATIONS.some((name) => own[name])).map(row)}
      </ul>
      <small>
        {t("A camera in several groups gets the longest time. Saved clips stay until you delete their case.")}
      </small>
    </>
  );
}

type FormProps = { item?: RetentionRuleOut; items: RetentionRuleOut[]; changed: () => void };

function ExceptionForm({ item, items, changed }: FormProps) {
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
  const send = (value: (name: DurationName) => string | null) => {
    const change = { [kind!]: name, ...Object.fromEntries(DURATIONS.map((each) => [each, value(each)])) };
    return confirmLoss([change])
      .then(() => api("change_retention_rule", change))
      .then(changed);
  };
  const undo = () => send((each) => own?.[each] ?? null);
  const save = async ({ text }: Values) => {
    await send((each) => fromField(each, text(each)));
    announce(t("Change saved"), undo);
  };
  const remove = () => send(() => null).then(() => announce(t("Change saved"), undo));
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
      {DURATIONS.map((each) => (
        <Field
          key={`${chosen}/${each}`}
          name={each}
          {...FIELD_TEXTS[each]}
          initial={toField(each, own?.[each])}
          inputMode="decimal"
          placeholder={t("Default")}
        />
      ))}
    </Form>
  );
}
