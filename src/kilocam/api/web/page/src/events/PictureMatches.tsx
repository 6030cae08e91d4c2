// What a model that compares pictures could not find, or has not seen yet.
import { Answer, Found, Progress } from "../api";
import { EventCard, card } from "./EventCard";
import { language, t } from "../i18n";
import { useShared } from "../session";

export const CHECK_WAIT_S = 3; // while a model checks further events, a list is renewed so often
export const CHECK_PAUSE_MS = 500;

export const isIncomplete = (progress?: Progress | null): boolean =>
  !!progress && (progress.unchecked > 0 || !progress.whole);

/** The events that could not be compared, and why. */
export function UncheckedEvents({ progress, problem }: { progress?: Progress | null; problem?: string }) {
  const { unchecked, whole, without_picture: unreadable } = progress ?? { unchecked: 0, whole: true, without_picture: 0 };
  const notes = [
    unchecked && t("Events not checked yet: {0}.", unchecked.toLocaleString(language) + (whole ? "" : "+")),
    !unchecked && !whole && t("Older events may not be checked yet."),
    problem
      ? t("Pictures cannot be compared now: {0}", problem.replace(/\.?$/, "."))
      : unchecked && t("The model had no time for them before. It checks them now, and matches appear here."),
    unreadable && t("Events that cannot be checked, because their footage is missing: {0}.", unreadable),
  ].filter(Boolean);
  if (!notes.length) return null;
  return (
    <p class="dim" role="status" data-testid="unchecked">
      {notes.join(" ")}
    </p>
  );
}

/** For an alert that was sent before the model had seen its picture. */
export const NotChecked = () => (
  <span class="mark" title={t("No model has checked the picture, so it may not match.")}>
    {t("not checked")}
  </span>
);

/** Bad matches are no results, so they are shown only on request. */
export function ClosestEvents({ found }: { found: Found[] }) {
  if (!found.length) return null;
  return (
    <details class="closest" data-testid="closest">
      <summary>{t("Show the closest pictures anyway")}</summary>
      <div class="event-cards">
        {found.map((each) => (
          <EventCard key={each.event_id} event={card(each.event_id, each)} remark={t("No good match")} />
        ))}
      </div>
    </details>
  );
}

/** For those who can add the model that would understand the words. */
export function ModelHint({ answer }: { answer: Answer }) {
  const { session } = useShared();
  if (answer.pictures || !answer.unmatched.length || session.role !== "admin" || session.user) return null;
  return <a href="#/settings/models">{t("Add a model to search by description")}</a>;
}
