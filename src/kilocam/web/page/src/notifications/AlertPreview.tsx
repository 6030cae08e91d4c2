// How often the alert in the surrounding form would have fired. It follows the form.
import { useEffect, useRef, useState } from "preact/hooks";
import { History } from "lucide-preact";
import { RuleConditions } from "../operations";
import { Values } from "../ui/Form";
import { api } from "../api";
import { formatWhen } from "../format";
import { t } from "../i18n";
import { useLoad } from "../ui/useLoad";
import "./alerts.css";

const TYPING_MS = 400;

async function describePast(rule: RuleConditions): Promise<string> {
  if (rule.trigger === "health" || (rule.trigger === "search" && !rule.search)) return "";
  const { messages, since } = await api("preview_notification_rule", { rule });
  const time = since ? t("since {0}", formatWhen(Date.parse(since))) : t("last week");
  if (!messages) return t("Would not have fired {0}.", time);
  const often = messages === 1 ? t("once") : t("{0} times", messages);
  // Nobody has stored when the mode was home or away.
  const count = rule.mode === "always" ? often : t("at most {0}", often);
  return t("Would have fired {0} {1}.", count, time);
}

export function AlertPreview({ read }: { read: (values: Values) => RuleConditions }) {
  const line = useRef<HTMLParagraphElement>(null);
  const [rule, setRule] = useState("");
  const [inputCount, setInputCount] = useState(0);
  const form = () => line.current!.closest("form")!;
  useEffect(() => form().addEventListener("input", () => setInputCount((count) => count + 1)), []);
  // `read` is new whenever the form has loaded further fields.
  useEffect(() => {
    const timer = setTimeout(() => setRule(JSON.stringify(read(new Values(form())))), TYPING_MS);
    return () => clearTimeout(timer);
  }, [inputCount, read]);
  const { data, trouble } = useLoad(async () => [rule, rule && (await describePast(JSON.parse(rule)))], [rule]);
  const text = rule && data?.[0] === rule ? data[1] : t("Looking at last week…");
  return (
    <p ref={line} class="alert-preview" aria-live="polite" data-testid="alert-preview" hidden={!text || !!trouble}>
      <History aria-hidden="true" /> {text}
    </p>
  );
}
