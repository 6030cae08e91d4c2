// Home or Away.
import { MODES } from "./parts";
import { api } from "../api";
import { attempt } from "../ui/Dialog";
import { isOperator, useShared } from "../session";
import { t } from "../i18n";

export function ModeSwitch({ present, onSet }: { present?: string; onSet: () => void }) {
  const { session } = useShared();
  return (
    <span class="choice" role="group" aria-label={t("Mode")}>
      {MODES.map(([mode, text]) => (
        <button
          key={mode}
          aria-pressed={present === mode}
          disabled={!isOperator(session)}
          onClick={attempt(() => api("set_mode", { mode: mode as "home" | "away" }).then(onSet))}
        >
          {text}
        </button>
      ))}
    </span>
  );
}
