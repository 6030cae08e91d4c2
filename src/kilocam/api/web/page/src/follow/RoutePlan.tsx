// The stops of a route, numbered on the site plans that have their cameras.
import { api, urlOf } from "../api";
import { LayoutOut } from "../operations";
import { Stop } from "./stops";
import { useCameraName } from "../session";
import { useLoad } from "../ui/useLoad";
import { t } from "../i18n";

const MAX_NUMBERS = 4; // in the marker of one camera

const isPlaced = ({ positions = {} }: LayoutOut, { camera }: Stop): boolean =>
  Object.hasOwn(positions, camera);

/** The plan with most stops, then plans for the remaining stops, such as those of another floor. */
function choosePlans(plans: LayoutOut[], stops: Stop[]): LayoutOut[] {
  const count = (plan: LayoutOut) => stops.filter((stop) => isPlaced(plan, stop)).length;
  const [best] = plans.filter(count).sort((a, b) => count(b) - count(a));
  return best ? [best, ...choosePlans(plans, stops.filter((stop) => !isPlaced(best, stop)))] : [];
}

export function RoutePlans({ stops }: { stops: Stop[] }) {
  const layouts = useLoad(() => api("list_layouts", {})).data?.items ?? [];
  const plans = choosePlans(layouts.filter((each) => each.has_plan), stops);
  if (!plans.length) return null;
  return (
    <div class="route-plans">
      {plans.map((plan) => (
        <RoutePlan key={plan.id} plan={plan} stops={stops.filter((stop) => isPlaced(plan, stop))} />
      ))}
    </div>
  );
}

function RoutePlan({ plan, stops }: { plan: LayoutOut; stops: Stop[] }) {
  const nameOf = useCameraName();
  const placeOf = (camera: string) => plan.positions![camera]!.map((share) => 100 * share);
  return (
    <figure class="card" data-testid="route-plan">
      <div>
        <img src={urlOf("get_plan", { id: plan.id })} alt={t("Site plan")} />
        <svg viewBox="0 0 100 100" preserveAspectRatio="none" aria-hidden="true">
          <polyline points={stops.map(({ camera }) => placeOf(camera).join()).join(" ")} />
        </svg>
        {[...new Set(stops.map(({ camera }) => camera))].map((camera) => {
          const numbers = stops.filter((stop) => stop.camera === camera).map(({ number }) => number);
          const [x, y] = placeOf(camera);
          const label = `${numbers.join(", ")}: ${nameOf(camera)}`;
          return (
            <button
              key={camera}
              class="stop-number"
              style={{ left: `${x}%`, top: `${y}%`, translate: `-${x}% -${y}%` }}
              title={label}
              aria-label={label}
              onClick={() => document.getElementById(`stop-${numbers[0]}`)?.focus()}
            >
              {numbers.slice(0, MAX_NUMBERS).join(", ") + (numbers.length > MAX_NUMBERS ? "…" : "")}
            </button>
          );
        })}
      </div>
      <figcaption class="dim">{plan.name}</figcaption>
    </figure>
  );
}
