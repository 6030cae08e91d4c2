// Saved: the cases as cards, or one of them.
import { Bookmark, Film, Link, Lock } from "lucide-preact";
import { api, urlOf } from "../api";
import { CaseOut } from "../operations";
import { CaseView } from "./CaseView";
import { EmptyState } from "../ui/EmptyState";
import { Signature } from "./CaseParts";
import { Trouble } from "../ui/Form";
import { formatWhen } from "../format";
import { isOperator, useShared } from "../session";
import { useLoad } from "../ui/useLoad";
import { t } from "../i18n";

export function CasesPage({ id }: { id: string }) {
  const { session } = useShared();
  if (isOperator(session) || session.operated.length) return <Cases id={id} />;
  return (
    <EmptyState icon={Lock} title={t("Saved")}>
      <p>{t("Only people who operate a camera can open saved clips. Ask your administrator.")}</p>
    </EmptyState>
  );
}

function Cases({ id }: { id: string }) {
  const { data, trouble, reload } = useLoad(() => api("list_cases", {}));
  const opened = data?.items.find((each) => each.id === id);
  const region = opened && id.includes(".") ? id.split(".")[0]! : "";
  const fingerprints = (region ? data?.region_fingerprints?.[region] : data?.fingerprints) ?? [];
  if (opened) return <CaseView {...opened} {...{ fingerprints, region, reload }} />;
  return (
    <section class="column">
      <h1>{t("Saved")}</h1>
      <Trouble text={data && id && !data.silent_regions?.includes(id.split(".")[0]!) ? t("This case was deleted, or you may not open it.") : trouble} />
      {data?.items.length === 0 && (
        <EmptyState icon={Bookmark} title={t("Nothing is saved yet")}>
          <p>{t("Save a clip from an incident or a camera. It stays here until you delete it.")}</p>
          <a class="button main" href="#/review">
            {t("See what happened")}
          </a>
        </EmptyState>
      )}
      <ul class="case-cards">
        {data?.items.map((each) => (
          <CaseCard key={each.id} {...each} />
        ))}
      </ul>
      {data && <Signature fingerprints={fingerprints} />}
    </section>
  );
}

function CaseCard({ id, name, created, clips, links }: CaseOut) {
  const [first] = clips;
  return (
    <li class="card">
      <div class="case-picture">
        <Film aria-hidden="true" />
        {first && (
          <img
            loading="lazy"
            alt=""
            src={urlOf("get_kept_picture", { id, clip: first.id })}
            onError={({ currentTarget }) => (currentTarget.hidden = true)}
          />
        )}
        {clips.length > 1 && <span>{t("{0} clips", clips.length)}</span>}
      </div>
      <div class="case-line">
        <span class="spread">
          <a href={`#/saved/${id}`}>{name}</a>
          <small>{formatWhen(Date.parse(first?.start ?? created))}</small>
          <small>{[...new Set(clips.map((clip) => clip.camera_name))].join(", ")}</small>
        </span>
        {links.some(({ suspended, expires }) => !suspended && Date.parse(expires) > Date.now()) && (
          <Link role="img" aria-label={t("Shared by a link")} />
        )}
      </div>
    </li>
  );
}
