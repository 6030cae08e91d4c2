// Saves a route as a case, with a clip for each stop.
import { Bookmark } from "lucide-preact";
import { useRef, useState } from "preact/hooks";
import { iso } from "../api";
import { runOperation } from "../operations/runOperation";
import { IconButton } from "../ui/IconButton";
import { Stop, clipSpan } from "./stops";
import { operates, useCameraName, useShared } from "../session";
import { t } from "../i18n";

export function SaveRoute({ stops, name }: { stops: Stop[]; name: string }) {
  const { session } = useShared();
  const nameOf = useCameraName();
  const [saving, setSaving] = useState<Stop>();
  const [failures, setFailures] = useState<string[]>([]);
  // A second try adds only the missing clips to the same case.
  const saved = useRef({ id: "", stops: new Set<string>() }).current;
  if (!stops.some(({ camera }) => operates(session, camera))) return null;

  const saveStop = async (stop: Stop) => {
    if (!operates(session, stop.camera)) throw new Error(t("You may not save clips of this camera."));
    const [from, to] = clipSpan(stop);
    const note = t("Saved from Follow. Sightings that look alike can show somebody else.");
    const clip = { cameras: [stop.camera], event: stop.id, from: iso(from), to: iso(to) };
    const target = saved.id ? { id: saved.id } : { name, note };
    saved.id = String((await runOperation("keep_footage", { ...clip, ...target })).id);
    saved.stops.add(stop.id);
  };
  const save = async () => {
    const address = location.hash;
    const failed: string[] = [];
    setFailures([]);
    for (const stop of stops.filter(({ id }) => !saved.stops.has(id))) {
      setSaving(stop);
      await saveStop(stop).catch(({ message }: Error) =>
        failed.push(t("Stop {0}, {1}, was not saved: {2}", stop.number, nameOf(stop.camera), message)),
      );
    }
    setSaving(undefined);
    setFailures(failed);
    if (!failed.length && location.hash === address) location.hash = `#/saved/${saved.id}`;
  };

  const offer = saved.id ? t("Save the missing clips") : t("Save as a case");
  const label = saving ? t("Saving {0} of {1}…", saving.number, stops.length) : offer;
  return (
    <>
      <IconButton class="main" icon={Bookmark} label={label} showLabel disabled={!!saving} onClick={save} />
      {saved.id && !saving && (
        <a class="button" href={`#/saved/${saved.id}`}>
          {t("Open the case")}
        </a>
      )}
      {!!failures.length && (
        <p class="trouble lines" role="alert">
          {failures.join("\n")}
        </p>
      )}
    </>
  );
}
