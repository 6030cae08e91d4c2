// Keeps footage of some cameras in a new or an existing case.
import { useState } from "preact/hooks";
import { api, iso } from "../api";
import { openDialog } from "../ui/Dialog";
import { Check, Field, Form, Values } from "../ui/Form";
import { fromInput, toInput, zoneLabel } from "../format";
import { useCameraName } from "../session";
import { useLoad } from "../ui/useLoad";
import { t } from "../i18n";

type Wanted = { cameras: string[]; from: number; to: number; event?: string };

export const keepFootage = (wanted: Wanted): void =>
  openDialog(t("Keep this footage"), <KeepFootage {...wanted} to={Math.min(wanted.to, Date.now())} />);

function KeepFootage({ cameras, from, to, event }: Wanted) {
  const cases = useLoad(() => api("list_cases", {})).data?.items ?? [];
  const [id, setId] = useState("");
  const keep = async ({ text }: Values) => {
    const kept = await api("keep_footage", {
      id,
      cameras,
      event,
      name: text("name"),
      note: text("note"),
      masked: !!text("masked"),
      from: iso(fromInput(text("from"), from)),
      to: iso(fromInput(text("to"), to)),
    });
    location.hash = `#/saved/${kept.id}`;
  };
  return (
    <Form submit={t("Keep")} onSubmit={keep}>
      <p>{t("A copy of {0} stays until somebody deletes it.", cameras.map(useCameraName()).join(", "))}</p>
      {!!cases.length && (
        <Field
          name="id"
          label={t("Case")}
          options={[["", t("A new case")], ...cases.map(({ id, name }) => [id, name] as const)]}
          onValue={setId}
        />
      )}
      {!id && <Field name="name" label={t("Name")} required />}
      <Field name="from" label={t("From")} type="datetime-local" step={1} initial={toInput(from)} hint={zoneLabel()} required />
      <Field name="to" label={t("Until")} type="datetime-local" step={1} initial={toInput(to)} hint={zoneLabel()} required />
      <Field name="note" label={t("Note")} type="lines" />
      <Check name="masked" label={t("Apply masks and blur, as for viewers")} />
    </Form>
  );
}
