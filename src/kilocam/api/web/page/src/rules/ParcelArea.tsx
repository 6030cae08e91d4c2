// Begins a parcel area, and offers the model that it needs.
import { api } from "../api";
import { MissingModel } from "../ask/MissingModel";
import { PARCEL_AREA, PARCEL_CLASS } from "./kinds";
import { Rules } from "./useRules";
import { useLoad } from "../ui/useLoad";
import { useShared } from "../session";
import { t } from "../i18n";

const MODEL = "siglip2-base";

export function DrawParcelArea({ draw }: Pick<Rules, "draw">) {
  const { icon: Icon, name } = PARCEL_AREA;
  const begin = () => draw({ kind: "zone", classes: [PARCEL_CLASS], points: [], corner: -1 });
  return (
    <button data-testid="draw-parcels" onClick={begin}>
      <Icon aria-hidden="true" />
      {name}
    </button>
  );
}

/** Only administrators may list the models. Health tells the others. */
export function ParcelModel() {
  const isAdmin = useShared().session.role === "admin";
  const { data, reload } = useLoad(async () => (isAdmin ? await api("list_model_catalogue", {}) : null));
  if (!data?.items.some(({ name, state }) => name === MODEL && state !== "installed")) return null;
  return (
    <div data-testid="parcel-model">
      <p>{t("No parcels are found yet, because a model is missing.")}</p>
      <MissingModel name={MODEL} askAgain={reload} />
    </div>
  );
}
