// What an erasure covers, and where copies stay.
import { formatTimeSpan } from "../format";
import { t } from "../i18n";
import { ErasureResult } from "../operations";
import { nameOfClass } from "../player/timeline/timelineEvents";
import { useCameraName } from "../session";

type Place = ErasureResult["unreachable"][number];
type Covered = Pick<ErasureResult, "camera" | "start" | "end" | "events"> & { footage?: string };

export function ErasedTime({ camera, start, end, events, footage }: Covered) {
  const counts = Object.entries(events).map(([label, count]) => `${count} × ${nameOfClass(label)}`);
  const facts = [
    [t("Camera"), useCameraName()(camera)],
    [t("Time"), formatTimeSpan(Date.parse(start), Date.parse(end))],
    [t("Footage"), footage],
    [t("Events"), counts.join(", ") || (footage && t("none"))], // the result of a region has no counts
  ];
  return <dl class="erased-time">{facts.map(([name, value]) => value && [<dt>{name}</dt>, <dd>{value}</dd>])}</dl>;
}

function describePlace({ kind, name, text }: Place) {
  const known: Record<string, string> = {
    backups: t("Backups"),
    downloads: t("Files that people have downloaded"),
    notifications: t("Messages that were already sent"),
    output: t("What the output “{0}” has received", name),
    site: t("The site “{0}”", name),
    machine: t("The machine “{0}”", name),
    case: t("Case"),
    central_server: t("The central server"),
    object_store: t("The object store"),
  };
  // For the others, only the server knows cause and remedy.
  const isPlain = ["backups", "downloads", "notifications", "output"].includes(kind);
  return [known[kind], !isPlain && <small class="advice">{text}</small>];
}

function Places({ title, places }: { title: string; places: Place[] }) {
  if (!places.length) return null;
  return (
    <div>
      <p>{title}</p>
      <ul class="erase-list">
        {places.map((place, n) => (
          <li key={n}>{describePlace(place)}</li>
        ))}
      </ul>
    </div>
  );
}

export const OutOfReach = ({ places }: { places: Place[] }) => (
  <Places title={t("Kilocam cannot reach these. Erase copies there yourself:")} places={places} />
);

export const ErasureReport = ({ result }: { result: ErasureResult }) => (
  <div class="form">
    <ErasedTime {...result} />
    <Places title={t("These are away, and erase it when they return:")} places={result.pending} />
    <OutOfReach places={result.unreachable} />
  </div>
);
