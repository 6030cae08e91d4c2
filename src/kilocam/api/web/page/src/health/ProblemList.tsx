// The problems, the most harmful first. Many cameras with one problem are one entry that opens.
import { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { Boxes, Cctv, Database, MapPin, HardDrive, LucideIcon, ScanEye, Send, Server, Wrench } from "lucide-preact";
import { HealthProblemOut } from "../operations";
import { IconButton } from "../ui/IconButton";
import { LastPicture } from "../live/Stills";
import { adviceOf, rankOf, repairOf, sinceText, titleOf } from "./problemText";
import { localTimes } from "../format";
import { useCameraName, useShared } from "../session";
import { t } from "../i18n";

const MAX_SINGLE = 4;
const MAX_NAMES = 4;
const MORE = 20;

export const AREAS: Record<string, [string, LucideIcon]> = {
  cameras: [t("Cameras"), Cctv],
  analysis: [t("Analysis"), ScanEye],
  database: [t("Database"), Database],
  shards: [t("Shards"), Database],
  sites: [t("Sites"), MapPin],
  disks: [t("Disks"), HardDrive],
  outputs: [t("Outputs"), Send],
  machines: [t("Machines"), Server],
  models: [t("Models"), Boxes],
};

type Problems = { problems: HealthProblemOut[] };

const rows = (problems: HealthProblemOut[]) =>
  problems.map((each) => <ProblemRow key={`${each.kind}/${each.camera}/${each.subject}`} {...each} />);

export function ProblemList({ problems }: Problems) {
  const alike = new Map<string, HealthProblemOut[]>();
  const sorted = [...problems].sort((a, b) => rankOf(a.kind) - rankOf(b.kind) || b.since.localeCompare(a.since));
  for (const each of sorted) {
    const key = each.area === "cameras" ? `${each.kind}/${each.cause}` : each.kind;
    (alike.get(key) ?? alike.set(key, []).get(key)!).push(each);
  }
  if (!problems.length) return null;
  return (
    <ul class="health-problems card">
      {[...alike].flatMap(([key, its]) =>
        its[0]!.camera && its.length > (its[0]!.area === "cameras" ? MAX_SINGLE : 1) ? (
          <ManyCameras key={key} problems={its} />
        ) : (
          rows(its)
        ),
      )}
    </ul>
  );
}

function ProblemRow(problem: HealthProblemOut) {
  const { area, kind, camera, subject, detail } = problem;
  const name = useCameraName()(camera);
  const address = `#/camera/${camera}`;
  return (
    <li class="health-problem" data-testid={`problem-${kind}`}>
      {camera ? (
        <a href={address} class="health-picture" tabIndex={-1} aria-hidden="true">
          <LastPicture id={camera} width={320} />
        </a>
      ) : (
        <AreaIcon area={area} />
      )}
      <Words problem={problem} name={camera ? <a href={address}>{name}</a> : subject}>
        {detail && (
          <details open={!camera}>
            <summary>{t("Details")}</summary>
            {localTimes(detail)}
          </details>
        )}
      </Words>
      <FixButton {...{ kind, camera }} />
    </li>
  );
}

/** Their groups come first: a dead switch takes the cameras of one place. */
function ManyCameras({ problems }: Problems) {
  const [shown, setShown] = useState(0);
  const oldest = problems.at(-1)!;
  const ids = new Set(problems.map(({ camera }) => camera));
  const cameras = useShared().cameras.filter(({ id }) => ids.has(id));
  const counts = new Map<string, number>();
  for (const group of cameras.flatMap(({ groups }) => groups)) counts.set(group, (counts.get(group) ?? 0) + 1);
  const names = [
    ...[...counts].sort((a, b) => b[1] - a[1]).map(([group, count]) => `${group} (${count})`),
    ...cameras.filter(({ groups }) => !groups.length).map(({ name }) => name),
  ];
  return (
    <li class="health-problem" data-testid={`problems-${oldest.kind}`}>
      <AreaIcon area={oldest.area} />
      <Words problem={oldest} name={t("{0} cameras", problems.length)}>
        <small>{names.slice(0, MAX_NAMES).join(", ") + (names.length > MAX_NAMES ? " …" : "")}</small>
      </Words>
      <div class="bar">
        <button aria-expanded={shown > 0} onClick={() => setShown(shown ? 0 : MORE)}>
          {shown ? t("Hide the cameras") : t("Show the cameras")}
        </button>
        <FixButton kind={oldest.kind} camera="" />
      </div>
      {shown > 0 && (
        <ul class="health-problems">
          {rows(problems.slice(0, shown))}
          {shown < problems.length && (
            <li>
              <button onClick={() => setShown(shown + MORE)}>{t("Show more")}</button>
            </li>
          )}
        </ul>
      )}
    </li>
  );
}

type WordsProps = { problem: HealthProblemOut; name: ComponentChildren; children: ComponentChildren };

function Words({ problem, name, children }: WordsProps) {
  const title = titleOf(problem.kind);
  return (
    <div>
      <h2>{problem.camera ? name : name ? `${title}: ${name}` : title}</h2>
      <p class="trouble">
        {problem.camera && title} {sinceText(problem.since)}
      </p>
      <p>{adviceOf(problem)}</p>
      {children}
    </div>
  );
}

function AreaIcon({ area }: { area: string }) {
  const Icon = AREAS[area]?.[1] ?? Server;
  return (
    <div class="health-picture">
      <Icon aria-hidden="true" />
    </div>
  );
}

function FixButton({ kind, camera }: { kind: string; camera: string }) {
  const href = repairOf(useShared().session, kind, camera);
  return href ? <IconButton icon={Wrench} label={t("Fix")} href={href} showLabel /> : null;
}
