// Saves a clip of some cameras into a new or an existing case.
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { api, iso } from "../api";
import { closeDialog, openDialog } from "../ui/Dialog";
import { Check, Field, Form, Values } from "../ui/Form";
import {
  formatClock,
  formatDate,
  formatDay,
  formatDuration,
  formatMinute,
  fromInput,
  toInput,
  zoneLabel,
} from "../format";
import { useCameraName } from "../session";
import { useLoad } from "../ui/useLoad";
import { FileProgress, cancelling } from "./ExportFile";
import { OperationStatus } from "../operations";
import { runOperation } from "../operations/runOperation";
import { t } from "../i18n";

type Times = { from: number; to: number };
type Wanted = Times & { cameras: string[]; event?: string };
type Props = Wanted & { name?: string; further?: Wanted[]; onChange?: (typed: Times) => void; onCancel: () => void };

export const keepFootage = (wanted: Wanted): void => keepClips(t("Save a clip"), "", [wanted]);

export function keepClips(title: string, name: string, clips: Wanted[]): void {
  const [first, ...further] = clips.map((clip) => ({ ...clip, to: Math.min(clip.to, Date.now()) }));
  openDialog(title, <ClipForm {...first!} {...{ name, further }} onCancel={closeDialog} />);
}

/** No field needs to be filled in: a new case is named after camera and time. */
export function ClipForm({ cameras, from, to, event, name: proposed, further = [], onChange, onCancel }: Props) {
  const cases = useLoad(() => api("list_cases", {})).data?.items ?? [];
  const [id, setId] = useState("");
  const [status, setStatus] = useState<OperationStatus>();
  const shown = useRef<HTMLParagraphElement>(null);
  const nameOf = useCameraName();
  const camera = [...nameOf(cameras[0]!)].slice(0, 40).join("");
  const name = `${camera}, ${formatDay(from)} ${formatMinute(from)}`;
  const saved = useRef({ id: "", count: 0 }).current; // after a failure, it goes on in the same case
  const save = async ({ text }: Values) => {
    const first = { cameras, event, ...(further.length ? { from, to } : typedPeriod({ text }, { from, to })) };
    for (const clip of [first, ...further].slice(saved.count)) {
      const given = {
        ...clip,
        id: saved.id || id,
        name: saved.id || id ? "" : text("name").trim() || name,
        note: saved.count ? "" : text("note"),
        masked: !!text("masked"),
        from: iso(clip.from),
        to: iso(clip.to),
      };
      const saving = runOperation("keep_footage", given, (_, now) => setStatus(now));
      saved.id = String((await saving.finally(() => setStatus(undefined))).id);
      saved.count++;
    }
    if (shown.current) location.hash = `#/saved/${saved.id}`;
  };
  const cancel = (
    <button type="button" onClick={cancelling(status, onCancel)}>
      {t("Cancel")}
    </button>
  );
  return (
    <Form submit={t("Save")} onSubmit={save} beside={cancel}>
      <p ref={shown}>
        {[{ cameras, from, to }, ...further].map(({ cameras, from, to }, at) => (
          <>
            {at > 0 && <br />}
            {proposed && `${nameOf(cameras[0]!)}, ${formatDate(from)}, `}
            <b>{t("{0} to {1}", formatClock(from), formatClock(to))}</b> <small>{formatDuration(to - from)}</small>
          </>
        ))}
      </p>
      {!!cases.length && (
        <Field
          name="id"
          label={t("Case")}
          options={[["", t("A new case")], ...cases.map(({ id, name }) => [id, name] as const)]}
          onValue={setId}
        />
      )}
      {!id && <Field name="name" label={t("Name")} initial={proposed} placeholder={name} />}
      <details open={onChange ? undefined : true}>
        <summary>{t("Times, note and masks")}</summary>
        {!further.length && <PeriodFields {...{ from, to, onChange }} />}
        <Field name="note" label={t("Note")} type="lines" />
        <Check name="masked" label={t("Apply masks and blur, as for viewers")} />
      </details>
      {status && <FileProgress status={status} />}
    </Form>
  );
}

export const PeriodFields = ({ from, to, onChange }: Times & Pick<Props, "onChange">) => (
  <>
    <TimeField name="from" label={t("From")} at={from} onTime={(at) => at < to && onChange?.({ from: at, to })} />
    <TimeField name="to" label={t("Until")} at={to} onTime={(at) => at > from && onChange?.({ from, to: at })} />
  </>
);

export const typedPeriod = ({ text }: Pick<Values, "text">, near: Times): Times => ({
  from: fromInput(text("from"), near.from),
  to: fromInput(text("to"), near.to),
});

type TimeProps = { name: string; label: string; at: number; onTime: (at: number) => void };

/** It follows a handle of the timeline, and moves that when it loses the focus. */
function TimeField({ name, label, at, onTime }: TimeProps) {
  const frame = useRef<HTMLDivElement>(null);
  const input = () => frame.current!.querySelector("input")!;
  useLayoutEffect(() => void (input().value = toInput(at)), [at]);
  const leave = () => {
    if (Date.parse(input().value) > 0) onTime(fromInput(input().value, at));
    else input().value = toInput(at);
  };
  return (
    <div ref={frame} onFocusOut={leave}>
      <Field {...{ name, label }} type="datetime-local" step={1} hint={zoneLabel()} required />
    </div>
  );
}
