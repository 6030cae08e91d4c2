// The saved searches that send this user no message, and what they found last.
import { BellPlus, Search, Trash2 } from "lucide-preact";
import { api } from "../api";
import { AlertOut, NotificationRuleOut, SavedOut } from "../operations";
import { IconButton } from "../ui/IconButton";
import { NotChecked } from "../events/PictureMatches";
import { Trouble } from "../ui/Form";
import { announce, attempt } from "../ui/Dialog";
import { formatWhen } from "../format";
import { isOperator, useCameraName, useShared } from "../session";
import { linkToEvent } from "../player/address";
import { openAlert } from "./openAlert";
import { useLoad } from "../ui/useLoad";
import { useSentence } from "./parts";
import { withoutPlace } from "../events/EventCard";
import { t } from "../i18n";

const MATCHES_EVERY_MS = 5000;
const SHOWN_MATCHES = 3;

type Given = { rules: NotificationRuleOut[]; reload: () => void };

/** `rules` are the alerts that the user may change; the searches load again with them. */
export function SavedSearches({ rules, reload }: Given) {
  const { session } = useShared();
  const { data, trouble } = useLoad(() => api("list_searches", {}), [rules]);
  const usersOf = (name: string) => rules.filter(({ trigger, search }) => trigger === "search" && search === name);
  const searches = data?.items.filter(({ name }) => !usersOf(name).some(({ user }) => user === session.user)) ?? [];
  const load = async () => (searches.length ? (await api("list_alerts", {})).items.reverse() : []);
  const matches = useLoad(load, [!searches.length], MATCHES_EVERY_MS).data ?? [];
  if (!searches.length) return <Trouble text={trouble} />;
  return (
    <>
      <h2>{t("Saved searches")}</h2>
      <ul class="alert-cards">
        {searches.map((search) => (
          <SearchCard
            key={search.name}
            {...{ search, reload }}
            rules={usersOf(search.name)}
            matches={matches.filter((each) => each.search === search.name).slice(0, SHOWN_MATCHES)}
          />
        ))}
      </ul>
    </>
  );
}

function SearchCard({ search, matches, rules, reload }: Given & { search: SavedOut; matches: AlertOut[] }) {
  const { session } = useShared();
  const nameOf = useCameraName();
  const { name, condition } = search;
  const remove = async () => {
    const ended = rules.map((rule) => rule.name).join(", ");
    if (!confirm(ended ? t("This ends the alerts {0}. Remove it?", ended) : t("Remove {0}?", name))) return;
    await api("remove_search", { name }).then(reload);
    announce(t("{0} was removed", name));
  };
  const alertMe = () => openAlert({ alert: { ...condition, name } }, reload);
  return (
    <li class="card alert-setup" data-testid="saved-search">
      <Search aria-hidden="true" />
      <div class="alert-text">
        <b>{name}</b>
        {useSentence(condition ?? {})}
        {matches.map(({ id, event, not_checked }) => (
          <small key={id}>
            <a class="link" href={linkToEvent(event)}>
              {t("{0} at {1}", withoutPlace(event, nameOf), nameOf(event.camera))}, {formatWhen(Date.parse(event.start))}
            </a>{" "}
            {not_checked && <NotChecked />}
          </small>
        ))}
      </div>
      {session.user && <IconButton icon={BellPlus} label={t("New alert for {0}", name)} onClick={alertMe} />}
      {isOperator(session) && <IconButton icon={Trash2} label={`${t("Remove")}: ${name}`} onClick={attempt(remove)} />}
    </li>
  );
}
