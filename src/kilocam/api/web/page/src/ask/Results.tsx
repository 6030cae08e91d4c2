// The answer of a language model: its statements, and what its tools have found. All of it is shown as text.
import { Activity, ChartColumn, Clock, Eye, Images, Lightbulb, LucideIcon, Play, Scissors, Search, Tag, Video } from "lucide-preact";
import { useState } from "preact/hooks";
import { event } from "../api";
import { AlertMe, mayOpenAlert } from "../alerts/openAlert";
import { alertFor } from "../alerts/SentenceForm";
import { CountChart } from "../charts/CountChart";
import { EventCard } from "../events/EventCard";
import { keepClips } from "../evidence/KeepFootage";
import { formatWhen } from "../format";
import { t } from "../i18n";
import { AskOut, FootageRow, Proposal, ToolResult } from "../operations";
import { linkToEvent } from "../player/address";
import { operates, useCameraName, useShared } from "../session";
import { IconButton } from "../ui/IconButton";
import { useLoad } from "../ui/useLoad";
import { PHONE, useMedia } from "../ui/useMedia";

export const TOOLS: Record<string, [name: string, icon: LucideIcon]> = {
  find: [t("Events"), Search],
  count: [t("Count"), ChartColumn],
  look: [t("Pictures"), Eye],
  similar: [t("Similar"), Images],
  status: [t("Status"), Activity],
  propose: [t("Proposal"), Lightbulb],
};
const CHIP_ICONS = { time: Clock, cameras: Video, subject: Tag };
const OWN_MEDIA = /^\/v1\/cameras\/[\w-]+\/(snapshot\.jpg|clip\.mp4)\?/;
const WHOLE_PICTURE = [0, 0, 1, 1];

const linkTo = ({ event_id: id = "", camera, start }: FootageRow): string => linkToEvent({ id, camera, start });

/** The proposals and the results that the statements rest on; and the others. Each picture appears once, the
 * cited ones first. A chart has only these. */
export function divideResults({ statements = [], results = [] }: AskOut): [ToolResult[], ToolResult[]] {
  const cited = [...new Set(statements.flatMap(({ handles }) => handles))];
  const sources = cited.map(
    (handle) => results.find((each) => each.handle === handle) ?? results.find((each) => findRow([each], handle)),
  );
  const isMain = (result: ToolResult) => !statements.length || !!result.proposal || sources.includes(result);
  const shown = new Set<string>();
  const isNew = ({ handle, snapshot_url, clip_url }: FootageRow) =>
    OWN_MEDIA.test(snapshot_url) && OWN_MEDIA.test(clip_url) && !shown.has(handle) && shown.add(handle);
  const arrange = ({ footage = [], ...result }: ToolResult) => {
    const citedRows = cited.flatMap((handle) => footage.filter((row) => row.handle === handle));
    return { ...result, footage: [...citedRows, ...(result.counts?.length ? [] : footage)].filter(isNew) };
  };
  const ordered = [...results].sort((a, b) => Number(!a.proposal) - Number(!b.proposal));
  return [ordered.filter(isMain).map(arrange), ordered.filter((each) => !isMain(each)).map(arrange)];
}

const findRow = (results: ToolResult[], handle: string): FootageRow | undefined =>
  results.flatMap(({ footage = [] }) => footage).find((row) => row.handle === handle);

export function Statements({ reply: { statements = [], results = [] } }: { reply: AskOut }) {
  return (
    <>
      {statements.map(({ text, handles, read_by: model }, at) => (
        <p key={at} class="statement" dir="auto" data-testid="statement">
          <span>{text}</span>{" "}
          {[...new Set(handles)].map((handle) => (
            <Source key={handle} {...{ handle, results }} />
          ))}
          {/* One note stands for several readings in a row. */}
          {model && statements[at + 1]?.read_by !== model && <Reading model={model} />}
        </p>
      ))}
    </>
  );
}

const Reading = ({ model }: { model: string }) => (
  <small class="reading">
    <Eye aria-hidden="true" /> {t("What {0} saw in pictures; it may be wrong", model)}
  </small>
);

/** A handle plays its footage. That of a result with more than one picture leads to its card. */
function Source({ handle, results }: { handle: string; results: ToolResult[] }) {
  const nameOf = useCameraName();
  const result = results.find((each) => each.handle === handle);
  const isSingle = result?.footage?.length === 1 && !result.counts?.length && !result.proposal;
  const row = isSingle ? result.footage![0] : findRow(results, handle);
  if (row)
    return (
      <a class="source" href={linkTo(row)}>
        <Play aria-hidden="true" />
        {formatWhen(Date.parse(row.start))} · {nameOf(row.camera)}
      </a>
    );
  if (!result) return null;
  const [name, Icon] = TOOLS[result.tool]!;
  const show = ({ currentTarget }: MouseEvent) =>
    (currentTarget as Element).closest(".answer")!.querySelector<HTMLElement>(`[data-handle="${CSS.escape(handle)}"]`)!.focus();
  return (
    <button class="source" onClick={show}>
      <Icon aria-hidden="true" />
      {name}
    </button>
  );
}

export function ResultCard({ result, reply: { language: lang, statements } }: { result: ToolResult; reply: AskOut }) {
  const { handle, tool, text, chips = [], footage = [], counts = [], grouped_by: grouping, read_by: model, proposal } = result;
  const [name, Icon] = TOOLS[tool]!;
  // Such a text only lists the bars or the pictures.
  const isRepeated = statements?.length && ["find", "count", "similar"].includes(tool) && (counts.length || footage.length);
  return (
    <div class="result" role="group" aria-label={name} tabIndex={-1} data-handle={handle} data-testid="result">
      <div class="bar">
        <b class="with-icon">
          <Icon aria-hidden="true" />
          {name}
        </b>
        {chips.map(({ kind, text }, at) => {
          const ChipIcon = CHIP_ICONS[kind];
          return (
            <span key={at} class="used" lang={lang}>
              <ChipIcon aria-hidden="true" />
              <bdi>{text}</bdi>
            </span>
          );
        })}
      </div>
      {!isRepeated && (
        <p class="lines" lang={lang}>
          {text}
        </p>
      )}
      {model && <Reading model={model} />}
      {!!counts.length && <CountChart {...{ counts, grouping }} />}
      {!!footage.length && <Pictures footage={footage} />}
      {proposal && <ProposalButton {...proposal} />}
    </div>
  );
}

function Pictures({ footage }: { footage: FootageRow[] }) {
  const few = useMedia(PHONE) ? 2 : 4;
  const [isWhole, setWhole] = useState(false);
  return (
    <>
      <div class="event-cards">
        {footage.slice(0, isWhole ? undefined : few).map((row) => (
          <FootageCard key={row.handle} row={row} />
        ))}
      </div>
      {footage.length > few && (
        <button aria-expanded={isWhole} onClick={() => setWhole(!isWhole)}>
          {isWhole ? t("Less") : t("{0} more", footage.length - few)}
        </button>
      )}
    </>
  );
}

function FootageCard({ row }: { row: FootageRow }) {
  // Only the event knows where its object is in the picture.
  const { data, trouble } = useLoad(async () => (row.event_id ? event(encodeURIComponent(row.event_id)) : null));
  if (data === undefined && !trouble) return <div class="card" aria-busy="true" />;
  const shown = { box: WHOLE_PICTURE, ...data, ...row, text: data?.text, id: row.event_id ?? "" };
  return <EventCard event={shown} title={data ? undefined : row.text} details={<bdi>{row.text}</bdi>} testId="footage" />;
}

/** It opens a form, and nothing is saved before the user sends that. */
function ProposalButton({ kind, name, condition, clips = [] }: Proposal) {
  const { session } = useShared();
  if (condition) {
    if (!mayOpenAlert(session)) return <p class="dim">{t("You may not create alerts. Ask an administrator.")}</p>;
    return <AlertMe class="main" label={t("Create alert")} start={{ alert: { ...alertFor(condition), name } }} />;
  }
  if (!clips.length) return null;
  if (!clips.every(({ camera }) => operates(session, camera)))
    return <p class="dim">{t("You may not save this footage. Ask an administrator.")}</p>;
  const wanted = clips.map(({ camera, start, end }) => ({ cameras: [camera], from: Date.parse(start), to: Date.parse(end) }));
  const label = kind === "case" ? t("Save as a case") : t("Save a clip");
  return <IconButton class="main" icon={Scissors} label={label} onClick={() => keepClips(label, name, wanted)} showLabel />;
}
