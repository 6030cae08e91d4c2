// One page for the names of faces and of number plates.
import { api } from "../api";
import { language, t } from "../i18n";
import { PlateSettings } from "../settings/PlateSettings";
import { Pending } from "../ui/Form";
import { useLoad } from "../ui/useLoad";
import { FaceSwitch } from "./FaceSwitch";
import { PeopleList } from "./PeopleList";
import "./people.css";

const MODEL_MS = 3000;

export function KnownNames() {
  const { data, trouble, reload } = useLoad(
    () => api("get_face_settings", { language }),
    [],
    (loaded) => (loaded?.cameras.length && !loaded.has_model ? MODEL_MS : 0),
  );
  return (
    <>
      <p>{t("Give a face and a plate the same name. A search for it then finds the person or the car.")}</p>
      <h2>{t("Faces")}</h2>
      {(trouble || !data) && <Pending trouble={trouble} />}
      {data && <FaceSwitch settings={data} reload={reload} />}
      {data && <PeopleList canEnrol={!!data.cameras.length && data.has_model} />}
      <h2>{t("Number plates")}</h2>
      <PlateSettings />
    </>
  );
}
