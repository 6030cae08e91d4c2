// How long footage stays, whether that fits, and the exceptions of groups and cameras.
import { useState } from "preact/hooks";
import { api } from "../api";
import { announce } from "../ui/Dialog";
import { DefaultRetention } from "./storage/DefaultRetention";
import { Exceptions } from "./storage/Exceptions";
import { FORMS } from "./server/words";
import { IconButton } from "../ui/IconButton";
import { useShared } from "../session";
import { Form, Trouble } from "../ui/Form";
import { formatBytes } from "../format";
import { isShortOfSpace } from "./storage/Forecast";
import { formatDays } from "./storage/durations";
import { useLoad } from "../ui/useLoad";
import { t } from "../i18n";

const RENEW_MS = 5000;

export function StorageSettings() {
  const { session } = useShared();
  const [round, setRound] = useState(0);
  const [exceptionRound, setExceptionRound] = useState(0);
  const { data: space } = useLoad(() => api("get_retention", {}), [], RENEW_MS);
  const saved = () => {
    setRound(round + 1);
    announce(t("Change saved"));
  };
  // The forecast says already that the footage will not fit.
  const isForecast = space && !space.has_object_store && isShortOfSpace(space);
  const problems = space ? [...(isForecast ? [] : space.warnings), ...space.problems, ...space.object_store_problems] : [];
  return (
    <>
      {!!space?.missing_footage.length && <MissingFootage texts={space.missing_footage} />}
      <div class="card padded">
        <DefaultRetention submit={t("Save")} onSaved={saved} round={exceptionRound} />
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
      <Exceptions round={round} onChanged={() => setExceptionRound((before) => before + 1)} />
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

/** It stays until the footage is back, or an administrator accepts the loss. */
function MissingFootage({ texts }: { texts: string[] }) {
  const { session } = useShared();
  const accept = async () => {
    await api("accept_missing_footage", {});
    announce(t("The warning ends in a few seconds."));
  };
  const losses = texts.map((text) => <Trouble key={text} text={text} />);
  return (
    <div class="card padded form" data-testid="missing-footage">
      <h2>{t("Stored footage is missing")}</h2>
      {session.role === "admin" ? (
        <Form submit={t("Accept the loss")} onSubmit={accept}>
          {losses}
        </Form>
      ) : (
        losses
      )}
    </div>
  );
}
