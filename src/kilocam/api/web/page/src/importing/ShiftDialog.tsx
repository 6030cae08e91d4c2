// Gives an imported film its right time.
import { CalendarClock } from "lucide-preact";
import { ApiError, iso } from "../api";
import { formatTimeSpan, fromInput, toInput, zoneLabel } from "../format";
import { t } from "../i18n";
import { FootageImport } from "../operations";
import { useOperation } from "../operations/useOperation";
import { Period } from "../player/address";
import { useShared } from "../session";
import { closeDialog, openDialog } from "../ui/Dialog";
import { Check, Field, Form, Values } from "../ui/Form";
import { IconButton } from "../ui/IconButton";
import { showImported } from "./ImportReport";

type Given = { id: string; film: Period };

export function ShiftButton(given: Given) {
  if (useShared().session.role !== "admin") return null;
  const label = t("Correct the time");
  return <IconButton icon={CalendarClock} label={label} onClick={() => openDialog(label, <ShiftDialog {...given} />)} />;
}

function ShiftDialog({ id, film }: Given) {
  const { cameras, reloadCameras } = useShared();
  const all = cameras.find((each) => each.id === id)?.imported;
  const hasMore = all && (Date.parse(all.start) < film.from - 1000 || Date.parse(all.end) > film.to + 1000);
  const { run, bar } = useOperation(t("Correct the time"));
  const shift = async ({ text }: Values) => {
    const by_s = Math.floor(fromInput(text("by_s"), film.from) / 1000) - Math.floor(film.from / 1000);
    if (!by_s) throw ApiError.at("by_s", t("The video has this time already."));
    const part = !text("all") && { from: iso(film.from), to: iso(film.to) };
    const result = (await run("shift_imported_footage", { id, by_s, ...part })) as FootageImport;
    reloadCameras();
    closeDialog();
    showImported({ results: [result], refusals: [] });
  };
  const cancel = (
    <button type="button" onClick={closeDialog}>
      {t("Cancel")}
    </button>
  );
  return (
    <Form submit={t("Move the video")} onSubmit={shift} beside={!bar && cancel}>
      <b>{formatTimeSpan(film.from, film.to)}</b>
      <Field name="by_s" label={t("Start ({0})", zoneLabel())} type="datetime-local" step={1} initial={toInput(film.from)} required />
      {hasMore && <Check name="all" label={t("Move all imported footage of this camera by as much")} />}
      <p>{t("Its events move with it, and so do your corrections, names and saved clips.")}</p>
      <small>{t("If other footage or an erasure has the new time, the video gets a new camera with the same rules.")}</small>
      {bar}
      {bar && <small>{t("You can leave this page. The result appears in Operations.")}</small>}
    </Form>
  );
}
