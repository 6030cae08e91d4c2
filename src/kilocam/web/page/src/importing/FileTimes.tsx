// The uploaded files with their lengths and start times. Those without a clear time come first.
import { X } from "lucide-preact";
import { useRef, useState } from "preact/hooks";
import { formatBytes, formatClock, formatDate, formatDuration, formatTimeSpan, fromInput, toInput, zoneLabel, zoneName } from "../format";
import { t } from "../i18n";
import { Field } from "../ui/Form";
import { IconButton } from "../ui/IconButton";
import { ImportJob, Uploaded, lengthOf } from "./importJob";
import { Lines } from "./ImportReport";

const FIRST_ROWS = 3;
const MORE_ROWS = 50;
const ORIGINS: Record<string, string> = {
  name: t("From the file's name"),
  metadata: t("From the file's metadata"),
  frigate: t("From Frigate's folders"),
};

export const startField = ({ video }: Uploaded): string => `start-${video.id}`;

export function FileTimes({ job }: { job: ImportJob }) {
  const asked = job.files.filter(({ video }) => !video.start);
  const [count, setCount] = useState(Math.max(FIRST_ROWS, Math.min(MORE_ROWS, asked.length)));
  const files = [...asked, ...job.files.filter(({ video }) => video.start)];
  const open = files.filter(({ start }) => start === null);
  return (
    <>
      <p>{t("Check the times. Nothing is in your recordings yet.")}</p>
      {files.length > 1 && <Totals files={files} />}
      <ul class="import-files">
        {files.slice(0, count).map((file) => (
          <FileRow key={file.video.id} {...{ job, file }} />
        ))}
      </ul>
      {files.length > count && (
        <button type="button" onClick={() => setCount(count + MORE_ROWS)}>
          {t("and {0} more", files.length - count)}
        </button>
      )}
      {open.length > 1 && (
        <button type="button" onClick={() => job.leaveOut(open)}>
          {t("Leave out the {0} files without a time", open.length)}
        </button>
      )}
    </>
  );
}

/** One line for each camera, so that nobody has to read thousands of rows. */
function Totals({ files }: { files: Uploaded[] }) {
  const describe = (own: Uploaded[]) => {
    const timed = own.filter(({ start }) => start !== null).sort((a, b) => a.start! - b.start!);
    const span = timed.length && formatTimeSpan(timed[0]!.start!, timed.at(-1)!.start! + lengthOf(timed.slice(-1)));
    return [t("Files: {0}", own.length), formatDuration(lengthOf(own)), span].filter(Boolean).join(" · ");
  };
  return (
    <div data-testid="import-totals">
      {[...new Set(files.map(({ video }) => video.camera))].map((camera) => (
        <p key={camera}>
          <b>{camera}</b> <small>{describe(files.filter(({ video }) => video.camera === camera))}</small>
        </p>
      ))}
    </div>
  );
}

/** A file is written until its video ends, but a copy has a later date. So that date is only offered. */
function startChoices(file: Uploaded): [origin: string, start: number][] {
  const found = file.video.start_candidates;
  if (found.length) return found.map(({ origin, start }) => [ORIGINS[origin] ?? origin, Date.parse(start)]);
  return [[t("From the file's date"), 1000 * Math.floor((file.modified - lengthOf([file])) / 1000)]];
}

function FileRow({ job, file }: { job: ImportJob; file: Uploaded }) {
  const { video, start } = file;
  const row = useRef<HTMLLIElement>(null);
  const [initial] = useState(start === null ? "" : toInput(start));
  const choices = startChoices(file);
  const question = video.start_candidates.length ? t("Its time is not clear. Choose or type it.") : t("The file does not tell its time. Type it.");
  const origin = start === null ? question : (choices.find(([, at]) => at === start)?.[0] ?? t("Typed by you"));
  const choose = (at: number) => {
    row.current!.querySelector("input")!.value = toInput(at);
    job.setStart(file, at);
  };
  return (
    <li ref={row} class={start === null ? "card open" : "card"} data-testid="import-file">
      <fieldset class="form">
        <legend>{video.name}</legend>
        <small>{[formatDuration(lengthOf([file])), `${video.width}×${video.height}`, formatBytes(video.size_bytes)].join(" · ")}</small>
        <Lines lines={video.notes} class="import-notes" />
        <Field
          name={startField(file)}
          label={t("Start ({0})", zoneLabel())}
          type="datetime-local"
          step={1}
          initial={initial}
          hint={origin}
          required
          onValue={(value) => job.setStart(file, Date.parse(value) > 0 ? fromInput(value, start ?? Date.now()) : null)}
        />
        {!video.start &&
          choices.map(([text, at]) => (
            <button key={text + at} type="button" aria-pressed={at === start} onClick={() => choose(at)}>
              {formatDate(at)}, {formatClock(at)} {zoneName(at)} <small>{text}</small>
            </button>
          ))}
      </fieldset>
      <IconButton icon={X} label={t("Leave out {0}", video.name)} onClick={() => job.leaveOut([file])} />
    </li>
  );
}
