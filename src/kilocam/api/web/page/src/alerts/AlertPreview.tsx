// How often an alert would have fired. It follows the form.
import { useEffect, useState } from "preact/hooks";
import { History } from "lucide-preact";
import { RuleConditions, RulePreviewOut } from "../operations";
import { api } from "../api";
import { formatWhen } from "../format";
import { language, t } from "../i18n";
import { useLoad } from "../ui/useLoad";

const TYPING_MS = 400;

function describePast(rule: RuleConditions, { messages, since }: RulePreviewOut): string {
  const time = since ? t("since {0}", formatWhen(Date.parse(since))) : t("last week");
  if (!messages) return t("Would not have fired {0}.", time);
  const often = messages === 1 ? t("once") : t("{0} times", messages);
  // Nobody has stored when the mode was home or away, and no model looks at the pictures of the past.
  const isExact = (rule.mode ?? "always") === "always" && !rule.description;
  return t("Would have fired {0} {1}.", isExact ? often : t("at most {0}", often), time);
}

async function loadPreview(rule: RuleConditions): Promise<{ text: string; warning?: string }> {
  if (rule.trigger === "health" || (rule.trigger === "search" && !rule.search)) return { text: "" };
  const preview = await api("preview_notification_rule", { rule, language });
  return { text: describePast(rule, preview), warning: preview.warning };
}

export function AlertPreview({ rule }: { rule: RuleConditions }) {
  const typed = JSON.stringify(rule);
  const [asked, setAsked] = useState("");
  useEffect(() => {
    const timer = setTimeout(() => setAsked(typed), TYPING_MS);
    return () => clearTimeout(timer);
  }, [typed]);
  const { data, trouble } = useLoad(async () => (asked ? { asked, ...(await loadPreview(JSON.parse(asked))) } : undefined), [asked]);
  const preview = data?.asked === typed ? data : undefined;
  const text = preview?.text ?? t("Looking at last week…");
  return (
    <>
      <small data-testid="alert-preview" hidden={!text || !!trouble}>
        <History aria-hidden="true" /> {text}
      </small>
      {preview?.warning && <p class="trouble">{preview.warning}</p>}
    </>
  );
}
