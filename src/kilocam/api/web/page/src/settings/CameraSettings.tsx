// All cameras: add, find, change and import them.
import { useEffect, useState } from "preact/hooks";
import { Cctv, FileDown, FileInput, FileUp, Pencil, Plus } from "lucide-preact";
import { addCamera } from "./AddCamera";
import { api, urlOf } from "../api";
import { CameraOut } from "../operations";
import { CameraTable } from "./cameras/CameraTable";
import { EditCameras } from "./EditCameras";
import { EmptyState } from "../ui/EmptyState";
import { IconButton } from "../ui/IconButton";
import { ImportCameras } from "./cameras/ImportCameras";
import { importFrigate } from "./cameras/ImportFrigate";
import { Menu } from "../ui/Menu";
import { describeSpace } from "./storage/Forecast";
import { matches } from "../live/LiveView";
import { openDialog } from "../ui/Dialog";
import { setQuery, useRoute } from "../route";
import { useShared } from "../session";
import { useLoad } from "../ui/useLoad";
import { t } from "../i18n";
import { ImportButton } from "../importing/ImportDialog";

const SPACE_MS = 10_000;

const edit = (cameras: CameraOut[]) =>
  openDialog(
    cameras.length === 1 ? cameras[0]!.name : t("Change {0} cameras", cameras.length),
    <EditCameras cameras={cameras} />,
  );

export const importCameras = (): void => openDialog(t("Import a list"), <ImportCameras />);

/** Opens the camera that the address names, once the list has it. */
function useNamedCamera(cameras: CameraOut[]): void {
  const { query } = useRoute();
  const named = cameras.find(({ id }) => id === query.get("camera"));
  useEffect(() => {
    if (!named) return;
    edit([named]);
    query.delete("camera");
    setQuery({ camera: "" });
  }, [named?.id, query]);
}

export function CameraSettings() {
  // While the database is away, cameras may have no settings.
  const cameras = useShared().cameras.filter((each): each is CameraOut => "version" in each);
  const space = useLoad(() => api("forecast_default_retention", {}), [], SPACE_MS).data;
  const [wanted, setWanted] = useState(useRoute().query.get("find") ?? "");
  const [ticked, setTicked] = useState<string[]>([]);
  useNamedCamera(cameras);
  const shown = cameras.filter((camera) => matches(camera, wanted));
  const chosen = shown.filter(({ id }) => ticked.includes(id));
  return (
    <>
      <div class="bar camera-tools">
        <input
          type="search"
          class="find"
          aria-label={t("Find a camera")}
          placeholder={t("Find a camera")}
          value={wanted}
          onInput={({ currentTarget }) => {
            setWanted(currentTarget.value);
            setQuery({ find: currentTarget.value });
          }}
        />
        <Menu label={t("Import and export")}>
          <IconButton icon={FileInput} label={t("Come from Frigate")} onClick={() => importFrigate()} showLabel />
          <IconButton icon={FileUp} label={t("Import a list")} onClick={importCameras} showLabel />
          <IconButton icon={FileDown} label={t("Export the list")} href={urlOf("export_cameras", {})} showLabel />
        </Menu>
        {!!chosen.length && (
          <IconButton icon={Pencil} label={t("Change the chosen ones")} onClick={() => edit(chosen)} showLabel />
        )}
        <ImportButton />
        <IconButton icon={Plus} label={t("Add a camera")} class="main" onClick={addCamera} showLabel />
      </div>
      {cameras.length ? (
        <CameraTable cameras={shown} {...{ ticked, setTicked }} edit={(camera) => edit([camera])} />
      ) : (
        <EmptyState icon={Cctv} title={t("No cameras yet")}>
          <p>{t("Kilocam finds cameras in your network, or by their address.")}</p>
        </EmptyState>
      )}
      {!!space?.capacity_bytes && (
        <a href="#/settings/storage">
          <small>{describeSpace(space)}</small>
        </a>
      )}
    </>
  );
}
