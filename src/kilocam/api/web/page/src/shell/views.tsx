// The view for each address. Any other address shows the wall.
import { ComponentChild, ComponentProps } from "preact";
import { AlertsPage } from "../alerts/AlertsPage";
import { AnalysisStatus } from "../events/AnalysisStatus";
import { CameraListState } from "../useCameras";
import { CameraPage, isCameraId } from "../player/CameraPage";
import { CasesPage } from "../evidence/CasesPage";
import { ChartsPage } from "../charts/ChartsPage";
import { DigestPage } from "../events/DigestPage";
import { FollowPage } from "../follow/FollowPage";
import { SearchPage } from "../events/SearchPage";
import { HealthPage } from "../health/HealthPage";
import { OperationsPage } from "../operations/OperationsPage";
import { ReviewPage } from "../review/ReviewPage";
import { Route } from "../route";
import { SearchInput } from "../events/SearchField";
import { SettingsPage } from "../settings/SettingsPage";
import { StatesPage } from "../states/StatesPage";
import { WelcomePage } from "../welcome/WelcomePage";
import { isImported } from "../live/cameraState";

type Given = Route & {
  fleet: CameraListState;
  wanted: SearchInput;
  want: (next: SearchInput) => void;
  inbox: ComponentProps<typeof AlertsPage>["inbox"];
};

export function viewOf({ place, id, query, visit, fleet, wanted, want, inbox }: Given): ComponentChild {
  const { silentSince } = fleet;
  switch (place) {
    case "camera": {
      // Only the list tells where the player of a camera without an address begins.
      const hasFilm = query.has("film") || !!fleet.cameras?.some((each) => each.id === id && isImported(each) && each.imported);
      return isCameraId(id) && <CameraPage key={`${visit} ${hasFilm}`} {...{ id, query, silentSince }} listed={!!fleet.cameras} />;
    }
    case "review":
      return <ReviewPage key={visit} query={query} />;
    case "charts":
      return <ChartsPage key={visit} query={query} />;
    case "states":
      return <StatesPage key={visit} {...{ id, query }} />;
    case "day":
      return <DigestPage day={id} />;
    case "search":
      return <SearchPage {...{ query, wanted, want }} />;
    case "follow":
      return <FollowPage key={visit} {...{ id, query }} />;
    case "saved":
      return <CasesPage key={visit} id={id} />;
    case "health":
      return <HealthPage />;
    case "system":
      return <AnalysisStatus />;
    case "notifications":
      return <AlertsPage inbox={inbox} />;
    case "operations":
      return <OperationsPage />;
    case "settings":
      return <SettingsPage part={id} />;
    case "welcome":
      return <WelcomePage step={id} />;
  }
}
