// The cameras that the slider does not reach, and the choice to make them follow it.
import { DefaultRetentionOut } from "../../operations";
import { inWords } from "./durations";
import { useCameraName } from "../../session";
import { t } from "../../i18n";

type Props = { own: DefaultRetentionOut["own_keeps"]; isForAll: boolean; onChoice: (isForAll: boolean) => void };
const MAX_NAMES = 5;

export function OwnKeeps({ own, isForAll, onChoice }: Props) {
  const nameOf = useCameraName();
  const list = (some: Props["own"]) =>
    some
      .slice(0, MAX_NAMES)
      .map(({ camera, keep }) => `${nameOf(camera)} (${inWords(keep)})`)
      .join(", ") + (some.length > MAX_NAMES ? ` (+${some.length - MAX_NAMES})` : "");
  const changeable = own.filter((each) => !each.in_settings);
  const apart = isForAll ? own.filter((each) => each.in_settings) : own;
  if (!own.length) return null;
  return (
    <div class="own-keeps" data-testid="own-keeps">
      {!!apart.length && <p class="warning">{t("These cameras keep footage for a time of their own: {0}", list(apart))}</p>}
      {!!changeable.length && (
        <label class="check">
          <input type="checkbox" checked={isForAll} onChange={({ currentTarget }) => onChoice(currentTarget.checked)} />
          {t("Use this time for all cameras")}
        </label>
      )}
      {isForAll && <small>{t("It replaces the time of: {0}", list(changeable))}</small>}
    </div>
  );
}
