// What an empty search offers: sentences with the user's own cameras.
import { MessagesSquare, Search } from "lucide-preact";
import { EmptyState } from "../ui/EmptyState";
import { IconButton } from "../ui/IconButton";
import { listConversations } from "../ask/conversation";
import { useRegionCameras, useShared } from "../session";
import { t } from "../i18n";

export function SearchExamples() {
  const cameras = useRegionCameras();
  const [first, second = first] = cameras.map(({ name }) => name);
  const [last] = listConversations(useShared().session);
  const examples = [
    first && t("person in red at {0}", first),
    second && t("how many people were at {0} today?", second),
    t("when was the last car?"),
    t("what happened last night?"),
  ];
  return (
    <EmptyState icon={Search} title={t("What are you looking for?")}>
      <p>{t("Describe it, ask a question, or drop a picture here.")}</p>
      <div class="bar search-examples" data-testid="examples">
        {examples.map(
          (words) =>
            words && (
              <a key={words} class="button chip" href={`#/search?ask=${encodeURIComponent(words)}`}>
                {words}
              </a>
            ),
        )}
      </div>
      {last && (
        <IconButton
          icon={MessagesSquare}
          label={t("Back to the last conversation")}
          href={`#/search?ask=${encodeURIComponent(last.answers.at(-1)!.asked.words)}&conversation=${last.id}`}
          showLabel
        />
      )}
    </EmptyState>
  );
}
