// Whose face an event shows: a name, a stranger, or none that could be seen.
import { t } from "../i18n";
import { EventOut } from "../operations";
import { useGivenName } from "./NameButton";
import "./people.css";

export type FaceFields = Pick<EventOut, "id" | "face" | "name">;

const TEXTS: Record<string, string> = { known: t("Known person"), stranger: t("Stranger"), not_seen: t("Face not seen") };

export function FaceLabel({ id, face: stored = "", name }: FaceFields) {
  const given = useGivenName(id);
  const [named, face] = [given ?? name, given === "" ? "not_seen" : stored];
  if (!named && !TEXTS[face]) return null;
  return (
    <span class={`face-label face-${named ? "known" : face}`} data-testid="face" title={named && t("Recognised by face; it may be wrong")}>
      {named || TEXTS[face]}
    </span>
  );
}
