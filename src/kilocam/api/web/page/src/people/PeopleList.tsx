// The people who are known by their faces, with their photos.
import { Trash2 } from "lucide-preact";
import { useState } from "preact/hooks";
import { ApiError, api, urlOf } from "../api";
import { language, t } from "../i18n";
import { PersonOut } from "../operations";
import { announce, attempt, openDialog } from "../ui/Dialog";
import { Field, Form, Pending, Values } from "../ui/Form";
import { IconButton } from "../ui/IconButton";
import { useLoad } from "../ui/useLoad";
import { withWaitingSites } from "./NameButton";

const MAX_PHOTO_MB = 30;

const Photo = ({ id, photo }: { id: string; photo: string }) => (
  <img class="face-photo" src={urlOf("get_person_photo", { id, photo_id: photo })} alt="" loading="lazy" />
);

export function PeopleList({ canEnrol }: { canEnrol: boolean }) {
  const { data, trouble, reload } = useLoad(() => api("list_people", {}));
  const open = (person?: PersonOut) => openDialog(person?.name ?? t("Add a person"), <PersonForm {...{ person, canEnrol, reload }} />);
  return (
    <>
      {canEnrol && (
        <div class="face-switch">
          <button class="main" onClick={() => open()}>
            {t("Add a person")}
          </button>
          <small>{t("Or choose “This is…” on the event of a person.")}</small>
        </div>
      )}
      {(trouble || !data) && <Pending trouble={trouble} />}
      <ul class="rows known-people">
        {data?.items.map((person) => (
          <li key={person.id} data-testid="known-person">
            {person.photos[0] && <Photo id={person.id} photo={person.photos[0]} />}
            <span class="spread">
              <a href={`#/search?q=${encodeURIComponent(person.name.replace(/["“”„]/g, ""))}`}>
                <b>{person.name}</b>
              </a>
              <small>{person.photos.length ? t("Photos: {0}", person.photos.length) : t("No photo: counts as a stranger")}</small>
            </span>
            <button aria-label={t("Change {0}", person.name)} onClick={() => open(person)}>
              {t("Change")}
            </button>
          </li>
        ))}
      </ul>
    </>
  );
}

function PersonForm({ person, canEnrol, reload }: { person?: PersonOut; canEnrol: boolean; reload: () => void }) {
  const [photos, setPhotos] = useState(person?.photos ?? []);
  const save = async (values: Values) => {
    const [name, body] = [values.text("name"), values.get("photo") as File | null];
    // A browser shows no answer that comes before its upload has ended.
    if (body && body.size > MAX_PHOTO_MB * 1e6) throw ApiError.at("photo", t("The photo has over {0} MB: choose a smaller one.", MAX_PHOTO_MB));
    let saved = {};
    if (person && name !== person.name) saved = await api("rename_person", { id: person.id, name }).finally(reload);
    if (body?.name) saved = await api("enrol_from_photo", { name, body, language }).finally(reload);
    announce(withWaitingSites(t("Saved."), saved));
  };
  const remove = async ({ id, name }: PersonOut) => {
    if (!confirm(t("Remove {0} for good? This deletes the photos, and takes the name from all events and alerts.", name))) return;
    announce(withWaitingSites(t("{0} was removed", name), await api("remove_person", { id }).finally(reload)));
  };
  const removePhoto = async (id: string, photo_id: string) => {
    if (confirm(t("Remove this photo?"))) setPhotos((await api("remove_person_photo", { id, photo_id }).finally(reload)).photos);
  };
  const beside = person && (
    <button type="button" onClick={attempt(() => remove(person))}>
      {t("Remove")}
    </button>
  );
  return (
    <Form submit={t("Save")} onSubmit={save} beside={beside}>
      <Field name="name" label={t("Name")} initial={person?.name} autocomplete="off" required />
      {person && (
        <ul class="face-photos">
          {photos.map((photo, n) => (
            <li key={photo}>
              <Photo id={person.id} photo={photo} />
              <IconButton icon={Trash2} label={t("Remove photo {0}", n + 1)} onClick={attempt(() => removePhoto(person.id, photo))} />
            </li>
          ))}
        </ul>
      )}
      {canEnrol && (
        <Field
          name="photo"
          label={t("Add a photo")}
          type="file"
          accept="image/*,.heic,.heif"
          required={!person}
          hint={t("One face, from the front. Only the face is stored, encrypted.")}
        />
      )}
      {!person && <small>{t("Add only people who have agreed. Kilocam keeps their faces until you remove them.")}</small>}
    </Form>
  );
}
