// The common styles come first, so that those of a view win.
import "./style.css";
import "./ui/forms.css";
import "./ui/controls.css";
import "./shell/shell.css";
import { render } from "preact";
import { useEffect, useState } from "preact/hooks";
import { api } from "./api";
import { CameraGrid } from "./live/CameraGrid";
import { Overlays } from "./ui/Dialog";
import { setTimeZone } from "./format";
import { language, t } from "./i18n";
import { Invitation } from "./account/Invitation";
import { LiveVideo } from "./live/LiveView";
import { ModelOffer } from "./settings/ModelOffer";
import { SessionOut } from "./operations";
import { renewPush } from "./notifications/push";
import { RegionSwitch, SilentRegionsBanner } from "./regions/RegionSwitch";
import { chosenRegion, isRegional } from "./regions/chosenRegion";
import { Route, useRoute } from "./route";
import { SharedContext, isFromIngress, useShared } from "./session";
import { SharedCase } from "./evidence/SharedCase";
import { WelcomePage, hasFinishedWelcome } from "./welcome/WelcomePage";
import { TimeZoneWarning } from "./settings/TimeZoneSettings";
import { SignInForm } from "./account/SignInForm";
import { CameraListState, useCameras } from "./useCameras";
import { useLoad } from "./ui/useLoad";
import { useVisitRecord } from "./ask/lastVisit";
import { Navigation, ReviewTabs } from "./shell/Navigation";
import { TopBar } from "./shell/TopBar";
import { useSearch } from "./shell/useSearch";
import { viewOf } from "./shell/views";
import { VideoDrop } from "./importing/VideoDrop";

const RENEW_MS = 60_000;
const SITES_MS = 15_000;
const INBOX_MS = 5000;

function App() {
  const route = useRoute();
  if (route.place === "shared") return <SharedCase key={route.id} link={route.id} />;
  if (route.place === "invitation") return <Invitation key={route.id} invitation={route.id} />;
  return <WithSession route={route} />;
}

/** This request also renews the session. */
async function loadSession(): Promise<SessionOut> {
  const session = await api("who_am_i", {});
  setTimeZone(session.timezone);
  return session;
}

function WithSession({ route }: { route: Route }) {
  const [fleet, reloadCameras] = useCameras();
  const { data: session, trouble } = useLoad(loadSession, [!fleet.cameras, fleet.signedOut], RENEW_MS);
  const mayList = !!session && !session.live_only && !fleet.signedOut;
  const { data: sites } = useLoad(
    async () => (mayList ? (await api("list_sites", {})).items : undefined),
    [mayList, fleet.cameras?.length],
    (found) => (found?.length === 0 ? RENEW_MS : SITES_MS),
  );
  const mayBeFirst = mayList && session.role === "admin" && !session.user;
  const isFirst = useLoad(
    async () => session && mayBeFirst && !(await api("list_users", {})).items.length,
    [!session, mayBeFirst],
  ).data;
  return (
    <SharedContext.Provider value={{ session: session!, cameras: fleet.cameras ?? [], sites, isFirst, reloadCameras }}>
      {fleet.signedOut ? (
        <SignInForm refused={route.place === "link-refused"} />
      ) : session ? (
        <SignedIn {...{ route, fleet }} />
      ) : (
        <main class="note">
          <h1 class="visually-hidden">Kilocam</h1>
          {(fleet.trouble && trouble) || t("Loading…")}
        </main>
      )}
      <Overlays />
    </SharedContext.Provider>
  );
}

function SignedIn({ route, fleet }: { route: Route; fleet: CameraListState }) {
  const { session, isFirst } = useShared();
  const { place, id } = route;
  const { silentSince } = fleet;
  const [wanted, want] = useSearch(route);
  const [region, setRegion] = useState(chosenRegion);
  useVisitRecord(session);
  const isPerson = !!session.user && !session.live_only;
  const inbox = useLoad(
    async () => (isPerson ? (await api("list_notifications", { about: "visitors" })).items : []),
    [],
    isPerson ? INBOX_MS : 0,
  );
  useEffect(() => void (isPerson && renewPush().catch(() => undefined)), []);

  const content = () => {
    if (session.live_only)
      return (
        place === "camera" && (
          <a href="#/" aria-label={t("All cameras")}>
            <LiveVideo id={id} />
          </a>
        )
      );
    const view = viewOf({ ...route, fleet, wanted, want, inbox });
    if (view) return view;
    const setsUp = isFirst || (session.manages_installation && isFromIngress(session));
    return setsUp && fleet.cameras?.length === 0 && !hasFinishedWelcome() && <WelcomePage step="" />;
  };
  return (
    <div class={session.live_only ? undefined : "shell"}>
      {!session.live_only && (
        <>
          <Navigation key={region} place={place} />
          <TopBar {...{ place, wanted, want }} unseen={inbox.data?.filter((each) => !each.acknowledged).length}>
            {isRegional(place) && <RegionSwitch {...{ region, setRegion }} />}
          </TopBar>
        </>
      )}
      <aside aria-label={t("Notices")}>
        {!session.live_only && <SilentRegionsBanner view={[place, id, region, wanted.words].join()} />}
        {!session.live_only && <VideoDrop />}
        {fleet.trouble && (
          <p class="trouble banner" role="alert">
            {fleet.trouble.message}
          </p>
        )}
        {place === "" && !!fleet.cameras?.length && <ModelOffer />}
        {isFirst === false && <TimeZoneWarning />}
      </aside>
      <main key={`${region} ${route.reloads}`} data-role={place === "camera" && session.operated.includes(id) ? "operator" : session.role}>
        {!session.live_only && <ReviewTabs place={place} />}
        {content() ||
          (fleet.cameras ? (
            <CameraGrid silentSince={silentSince} />
          ) : (
            <p class="note">{t("Loading…")}</p>
          ))}
      </main>
    </div>
  );
}

document.documentElement.lang = language;
const light = matchMedia("(prefers-color-scheme: light)");
const applyTheme = () =>
  (document.documentElement.dataset.theme =
    localStorage.getItem("theme") || (light.matches ? "light" : "dark"));
light.addEventListener("change", applyTheme);
applyTheme();
render(<App />, document.getElementById("app")!);
