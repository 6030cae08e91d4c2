// The number plate of an event, with the names that lists have for it.
import { t } from "../i18n";
import { EventOut } from "../operations";
import "./plate.css";

export type PlateFields = Pick<EventOut, "plate" | "known_plates" | "plate_match">;

export function PlateLabel({ plate, known_plates: known = [], plate_match: match }: PlateFields) {
  if (!plate) return null;
  const names = [...new Set(known.map(({ name, list_name }) => name || list_name))].join(", ");
  const listed = known.map((each) => `${each.list_name}: ${each.plate}`).join("\n");
  return (
    <p class="plate" data-testid="plate">
      <b>{plate}</b>
      {names && <span title={listed}>{known[0]!.near ? t("probably {0}", names) : names}</span>}
      {match === "near" && <small title={t("One character is wrong, missing or extra")}>{t("Near match")}</small>}
    </p>
  );
}
