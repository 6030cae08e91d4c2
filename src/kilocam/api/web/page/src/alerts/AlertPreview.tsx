// How often an alert would have fired. It follows the form.
import { useEffect, useState } from "preact/hooks";
import { History } from "lucide-preact";
import { RuleConditions } from "../operations";
import { api } from "../api";
import { formatWhen } from "../format";
import { t } from "../i18n";
import { useLoad } from "../ui/useLoad";

const TYPING_MS = 400;

async function describePast(rule: RuleConditions): Promise<string> {
  if (rule.trigger === "health" || (rule.trigger === "search" && !rule.search)) return "";
  const { messages, since } = await api("preview_notification_rule", { rule });
  const time = since ? t("since {0}", formatWhen(Date.parse(since))) : t("last week");
  if (!messages) return t("Would not have fired {0}.", time);
  const often = messages === 1 ? t("once") : t("{0} times", messages);
  // Nobody has stored when the mode was home or away, and no model looks at the pictures of the past.
  const isExact = (rule.mode ?? "always") === "always" && !rule.description;
  return t("Would have fired {0} {1}.", isExact ? often : t("at most {0}", often), time);
}

export function AlertPreview({ rule }: { rule: RuleConditions }) {
  const typed = JSON.stringify(rule);
  const [asked, setAsked] = useState("");
  useEffect(() => {
    const timer = setTimeout(() => setAsked(typed), TYPING_MS);
    return () => clearTimeout(timer);
  }, [typed]);
  const { data, trouble } = useLoad(async () => [asked, asked && (await describePast(JSON.parse(asked)))], [asked]);
  const text = data?.[0] === typed ? data[1] : t("Looking at last week…");
  return (
    <small data-testid="alert-preview" hidden={!text || !!trouble}>
      <History aria-hidden="true" /> {text}
    </small>
  );
}
