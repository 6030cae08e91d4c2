// The choice whether a camera that is being added is a removed one. A new camera gets nothing of those.
import { api } from "../api";
import { formatWhen } from "../format";
import { RemovedCameraOut } from "../operations";
import { Check, Field, Option, Values } from "../ui/Form";
import { useLoad } from "../ui/useLoad";
import { t } from "../i18n";

const MAX_OPTIONS = 200;
type FieldProps = { removed: RemovedCameraOut[]; n: number; initial?: string; onValue?: (id: string) => void };
const fieldOf = (n: number) => `same-camera-${n}`;

const GETS_BACK = t("The same camera gets its footage, masks, viewers and alerts back.");

/** The removed cameras of a site, or of this server, newest first. */
export function useRemovedCameras(site: string): RemovedCameraOut[] {
  const items = useLoad(() => api("list_removed_cameras", {})).data?.items ?? [];
  return items.filter((camera) => camera.site === site);
}

/** Shown only where cameras were removed; `n` numbers the cameras of a form. */
export function SameCameraField({ removed, n, ...given }: FieldProps) {
  if (!removed.length) return null;
  const options = removed.slice(0, MAX_OPTIONS).map(
    ({ id, name, removed }): Option => [id, t("The same camera as {0}, removed {1}", name, formatWhen(Date.parse(removed)))],
  );
  return (
    <Field
      name={fieldOf(n)}
      label={t("New or returning")}
      options={[["", t("A new camera")], ...options]}
      hint={GETS_BACK}
      {...given}
    />
  );
}

/** For files that name their cameras, of which `ids` are those of removed ones. */
export function SameCamerasCheck({ ids, ...given }: { ids: string[]; initial: boolean; onValue: (isSame: boolean) => void }) {
  if (!ids.length) return null;
  return (
    <div class="entry">
      <Check name="same-cameras" label={t("The same as the removed cameras: {0}", ids.join(", "))} {...given} />
      <small>{GETS_BACK}</small>
    </div>
  );
}

/** The fields of `add_camera` for the choice. */
export function sameCameraOf(values: Values, n: number, site: string): { id?: string; same_camera?: boolean } {
  const id = values.text(fieldOf(n));
  return id ? { id: site ? id.slice(site.length + 1) : id, same_camera: true } : {};
}
