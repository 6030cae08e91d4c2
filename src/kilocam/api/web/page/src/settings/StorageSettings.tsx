// How long footage stays, whether that fits, and the exceptions of groups and cameras.
import { useState } from "preact/hooks";
import { api } from "../api";
import { announce } from "../ui/Dialog";
import { DefaultRetention } from "./storage/DefaultRetention";
import { Exceptions } from "./storage/Exceptions";
import { FORMS } from "./server/words";
import { IconButton } from "../ui/IconButton";
import { useShared } from "../session";
import { Trouble } from "../ui/Form";
import { formatBytes } from "../format";
import { formatDays } from "./storage/durations";
import { useLoad } from "../ui/useLoad";
import { t } from "../i18n";

const RENEW_MS = 5000;

export function StorageSettings() {
  const { session } = useShared();
  const [round, setRound] = useState(0);
  const { data: space } = useLoad(() => api("get_retention", {}), [], RENEW_MS);
  const saved = () => {
    setRound(round + 1);
    announce(t("Change saved"));
  };
  // The forecast says already that the footage will not fit.
  const isForecast = space && !space.has_object_store && (space.days_that_fit ?? Infinity) < space.promised_days;
  const problems = space ? [...(isForecast ? [] : space.warnings), ...space.problems, ...space.object_store_problems] : [];
  return (
    <>
      <div class="card padded">
        <DefaultRetention submit={t("Save")} onSaved={saved} />
      </div>
      {problems.map((text) => (
        <Trouble key={text} text={text} />
      ))}
      {space?.object_store && <p data-testid="object-store">{space.object_store}</p>}
      {space && space.machines.length > 1 && (
        <ul class="rows">
          {space.machines.map((each) => (
            <li key={each.machine}>
              <b class="spread">{each.machine}</b>
              <small>
                {t("{0} of {1} used", formatBytes(each.used_bytes), formatBytes(each.capacity_bytes))}
                {each.days_that_fit !== null && ` · ${formatDays(each.days_that_fit)}`}
              </small>
            </li>
          ))}
        </ul>
      )}
      <Exceptions round={round} />
      {session.manages_installation && (
        <div class="bar">
          {(["folders", "store"] as const).map((name) => (
            <IconButton key={name} icon={FORMS[name].Icon} label={FORMS[name].title} href={`#/settings/${name}`} showLabel />
          ))}
        </div>
      )}
    </>
  );
}
