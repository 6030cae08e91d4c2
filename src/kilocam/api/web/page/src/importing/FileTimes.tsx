// The uploaded files with their lengths and start times. Those without a clear time come first.
import { X } from "lucide-preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { formatBytes, formatClock, formatDate, formatDuration, formatTimeSpan, fromInput, toInput, zoneLabel, zoneName } from "../format";
import { t } from "../i18n";
import { Field } from "../ui/Form";
import { IconButton } from "../ui/IconButton";
import { ImportJob, Uploaded, lengthOf, startChoices } from "./importJob";
import { Lines } from "./ImportReport";

const FIRST_ROWS = 3;
const MORE_ROWS = 50;
const ORIGINS: Record<string, string> = {
  name: t("From the file's name"),
  metadata: t("From the file's metadata"),
  frigate: t("From Frigate's folders"),
  file: t("From the file's date"),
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
      {files.length > 1 && <Totals job={job} />}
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
function Totals({ job }: { job: ImportJob }) {
  const describe = (own: Uploaded[]) => {
    const timed = own.filter(({ start }) => start !== null).sort((a, b) => a.start! - b.start!);
    const span = timed.length && formatTimeSpan(timed[0]!.start!, timed.at(-1)!.start! + lengthOf(timed.slice(-1)));
    return [t("Files: {0}", own.length), formatDuration(lengthOf(own)), span].filter(Boolean).join(" · ");
  };
  return (
    <div data-testid="import-totals">
      {[...new Set(job.files.map((file) => job.cameraOf(file)))].map((camera) => (
        <p key={camera}>
          <b>{camera}</b> <small>{describe(job.files.filter((file) => job.cameraOf(file) === camera))}</small>
        </p>
      ))}
    </div>
  );
}

function FileRow({ job, file }: { job: ImportJob; file: Uploaded }) {
  const { video, start } = file;
  const row = useRef<HTMLLIElement>(null);
  const [initial] = useState(start === null ? "" : toInput(start));
  const choices = startChoices(file);
  const question = video.start_candidates.length ? t("Its time is not clear. Choose or type it.") : t("The file does not tell its time. Type it.");
  const chosen = choices.find((each) => each.start === start);
  const origin = start === null ? question : chosen ? ORIGINS[chosen.origin] : t("Typed by you");
  const otherCount = start === null || video.start ? 0 : job.openLike(file).length;
  // An answer in another row may have placed this file.
  useLayoutEffect(() => {
    const input = row.current!.querySelector("input")!;
    if (start !== null && (!input.value || fromInput(input.value, start) !== 1000 * Math.floor(start / 1000))) input.value = toInput(start);
  }, [start]);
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
          choices.map((each) => (
            <button key={each.origin + each.start} type="button" aria-pressed={each === chosen} onClick={() => job.chooseStart(each)}>
              {formatDate(each.start)}, {formatClock(each.start)} {zoneName(each.start)} <small>{ORIGINS[each.origin]}</small>
            </button>
          ))}
        {!!otherCount && (
          <button type="button" onClick={() => job.placeOthers(file)}>
            {t("Place the other files by this time ({0})", otherCount)}
          </button>
        )}
      </fieldset>
      <IconButton icon={X} label={t("Leave out {0}", video.name)} onClick={() => job.leaveOut([file])} />
    </li>
  );
}
