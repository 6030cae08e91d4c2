// Applies a rule to the events of the last days.
import { useState } from "preact/hooks";
import { Field, Form, Values } from "../ui/Form";
import { useOperation } from "../operations/useOperation";
import { t } from "../i18n";

export function ApplyToPast({ camera, name, reload }: { camera: string; name: string; reload: () => void }) {
  const { run, bar } = useOperation(t("Apply to the past"));
  const [hits, setHits] = useState<number>();
  const apply = async (values: Values) => {
    const now = new Date();
    const from = new Date(+now - Number(values.text("days")) * 86_400_000).toISOString();
    setHits((await run("evaluate_rule", { id: camera, name, from, to: now.toISOString() })).hits as number);
    reload();
  };
  const hint = t("This replaces the results of the rule in that time.");
  return (
    <Form submit={t("Apply to the past")} onSubmit={apply}>
      <Field name="days" label={t("Number of days")} type="number" initial="7" min={1} max={366} hint={hint} required />
      {bar ?? (hits !== undefined && <p role="status">{t("Done. Results: {0}.", hits)}</p>)}
    </Form>
  );
}
