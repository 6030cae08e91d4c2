// Saved searches, and what they found last, as it comes.
import { BellPlus, X } from "lucide-preact";
import { useCallback, useEffect, useState } from "preact/hooks";
import {
  Alert,
  alerts,
  api,
  followAlerts,
  removeSearch,
  savedSearches,
  saveSearch,
  searchName,
} from "../api";
import { announce } from "../ui/Dialog";
import { IconButton } from "../ui/IconButton";
import { newId } from "../ui/Form";
import { withoutPlace } from "./EventCard";
import { NotChecked } from "./PictureMatches";
import { describeAlert } from "../ask/planParts";
import { encodePlan } from "../ask/useAnswer";
import { formatWhen, shownZone, zoneLabel } from "../format";
import { SavedOut } from "../operations";
import { isOperator, useCameraName, useShared } from "../session";
import { useLoad } from "../ui/useLoad";
import { language, t } from "../i18n";
import { linkToEvent } from "../player/address";

/** `query`: what is looked for now, and may be saved; without `showsAll`, only its alert is shown. */
export function AlertList({ query, showsAll }: { query: string; showsAll: boolean }) {
  const { session } = useShared();
  const nameOf = useCameraName();
  const rules = useLoad(async () => (session.user ? (await api("list_notification_rules", {})).items : []));
  const rulesOf = (search: string) =>
    rules.data?.filter((rule) => rule.trigger === "search" && rule.search === search) ?? [];
  const [saved, setSaved] = useState<SavedOut[]>([]);
  const [found, setFound] = useState<Alert[]>([]);
  const [opened, setOpened] = useState(false);
  const [trouble, setTrouble] = useState("");

  const look = useCallback(() => {
    Promise.all([savedSearches(), alerts()])
      .then(([searches, last]) => {
        setSaved(searches.items);
        setFound(last.items.reverse());
      })
      .catch(() => undefined); // a search tells what is wrong
  }, []);
  useEffect(look, [look]);
  useEffect(() => (saved.length ? followAlerts(look) : undefined), [!saved.length, look]);
  useEffect(() => setTrouble(""), [query]);

  const change = (asked: Promise<unknown>) =>
    void asked
      .then(() => setTrouble(""))
      .catch((error: Error) => setTrouble(error.message))
      .then(look)
      .then(rules.reload);

  const name = searchName(query);
  const isSaved = saved.some((each) => each.name === name);
  const lacksRule =
    !!session.user && !!rules.data && !rulesOf(name).some(({ user }) => user === session.user);
  const alertMe = async () => {
    const note = isSaved ? "" : (await saveSearch(query)).note; // what the alert does not check
    const tell = (text: string) => announce([text, note].filter(Boolean).join(" "));
    if (!session.user) return tell(t("Matches appear here. For messages, sign in as a person."));
    if (lacksRule)
      await api("put_notification_rule", { id: newId(), name, trigger: "search", search: name, language });
    tell(t("You get a message for each new match."));
  };
  /** The user's own rules go with the search; those of others then say that it is gone. */
  const remove = async (search: string) => {
    const own = rulesOf(search).filter(({ user }) => user === session.user);
    const names = rulesOf(search).map((rule) => rule.name);
    const isPlain = own.length === names.length && own.every((rule) => !rule.service_names.length);
    if (!isPlain && !confirm(t("This ends the alerts {0}. Remove it?", names.join(", ")))) return;
    await removeSearch(search);
    // The server has removed the rules that it made itself.
    const left = own.length ? (await api("list_notification_rules", {})).items : [];
    for (const { id } of own)
      if (left.some((rule) => rule.id === id)) await api("remove_notification_rule", { id });
  };
  const shown = saved.filter((each) => showsAll || each.name === name);
  const matches = found.filter(({ search }) => showsAll || search === name);
  if (!shown.length && !query) return null;
  return (
    <div class="bar alerts" data-testid="alerts">
      {query && (isSaved ? lacksRule : isOperator(session) && (!!rules.data || !session.user)) && (
        <IconButton
          class="chip"
          icon={BellPlus}
          label={t("Alert me")}
          showLabel
          onClick={() => change(alertMe())}
        />
      )}
      {!!shown.length && <span class="dim">{t("Saved searches")}</span>}
      {shown.map((search) => (
        <span key={search.name} class="chip">
          <a href={addressOf(search)}>
            {search.name} <Conditions {...search} />
          </a>
          <IconButton
            class="operators"
            icon={X}
            label={t("No more alerts of {0}", search.name)}
            onClick={() => change(remove(search.name))}
          />
        </span>
      ))}
      {trouble && (
        <p class="trouble" role="alert">
          {trouble}
        </p>
      )}
      {matches.slice(0, opened ? undefined : 1).map(({ id, search, event, not_checked }) => (
        <a key={id} class="unmatched" href={linkToEvent(event)}>
          {search}: {t("{0} at {1}", withoutPlace(event, nameOf), nameOf(event.camera))},{" "}
          {formatWhen(Date.parse(event.start))} {not_checked && <NotChecked />}
        </a>
      ))}
      {matches.length > 1 && (
        <button class="chip" aria-expanded={opened} onClick={() => setOpened(!opened)}>
          {t("Earlier matches")}
        </button>
      )}
    </div>
  );
}

/** By its conditions, where possible: the `query` of an alert that was made from a plan is only its name. */
function addressOf({ name, query, classes, cameras, zones, words, min_seconds }: SavedOut): string {
  if (!classes?.length) return `#/search?q=${encodeURIComponent(query)}`;
  const plan = encodePlan({ intent: "find", classes, cameras, zones, words, min_seconds });
  return `#/search?ask=${encodeURIComponent(name)}&plan=${encodeURIComponent(plan)}`;
}

/** What an alert waits for, unless its name says so. */
function Conditions(search: SavedOut) {
  const { name, description, hours, timezone } = search;
  const conditions = describeAlert(search, useCameraName()).split(" · ");
  const parts = [
    ...conditions.filter((part) => !name.toLowerCase().includes(part.toLowerCase())),
    hours && timezone !== shownZone() && zoneLabel(timezone),
    description && t("pictures are checked for “{0}”", description),
  ].filter(Boolean);
  return parts.length ? <small>({parts.join(" · ")})</small> : null;
}
