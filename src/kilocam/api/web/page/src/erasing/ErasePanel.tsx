// In the player: the time to erase, which the handles of the timeline also move.
import { useEffect, useRef } from "preact/hooks";
import { ApiError, iso } from "../api";
import { PeriodFields, typedPeriod } from "../evidence/KeepFootage";
import { t } from "../i18n";
import { Period } from "../player/address";
import { Form, Values } from "../ui/Form";
import { openErasure } from "./EraseDialog";

type Given = { id: string; period: Period; onChange: (typed: Period) => void; onCancel: () => void };

export function ErasePanel({ id, period, onChange, onCancel }: Given) {
  const heading = useRef<HTMLHeadingElement>(null);
  useEffect(() => heading.current!.focus(), []);
  const preview = async (values: Values) => {
    const { from, to } = typedPeriod(values, period);
    if (to <= from) throw ApiError.at("to", t("The end must be after the start."));
    // The dialog returns the focus to the button, which is disabled until this function ends.
    setTimeout(() => openErasure({ id, from: iso(from), to: iso(to) }));
  };
  const cancel = (
    <button type="button" onClick={onCancel}>
      {t("Cancel")}
    </button>
  );
  return (
    <section class="card clip-panel erase-panel" aria-label={t("Erase footage")}>
      <Form submit={t("Show what goes")} onSubmit={preview} beside={cancel}>
        <h2 ref={heading} tabindex={-1}>
          {t("Erase footage")}
        </h2>
        <small>{t("Drag the handles on the timeline, or type the times.")}</small>
        <PeriodFields {...period} onChange={onChange} />
      </Form>
    </section>
  );
}
