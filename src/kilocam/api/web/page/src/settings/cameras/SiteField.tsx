// Where a new camera is: at this server, or at one of its sites.
import { useShared } from "../../session";
import { Field, Option } from "../../ui/Form";
import { t } from "../../i18n";

/** Why the cameras of a site cannot be set up from here. */
export const siteRefusal = (site: string, allows: string | undefined): string =>
  allows === "admin"
    ? t("Site {0} does not answer. Its cameras can be set up when it is back.", site)
    : t("Site {0} allows no set-up from here. Set edge.allow to admin in its settings file.", site);

export function SiteField({ site, onSite }: { site: string; onSite: (site: string) => void }) {
  const { sites = [] } = useShared();
  if (!sites.length) return null;
  const closed = sites.find(({ name, allow, connected }) => name === site && (allow !== "admin" || !connected));
  return (
    <Field
      name="site"
      label={t("Site")}
      options={[["", t("This server")], ...sites.map(({ name }): Option => [name, name])]}
      initial={site}
      onValue={onSite}
      hint={closed && siteRefusal(site, closed.allow)}
    />
  );
}
