// "This is…": enrols the face of an event.
import { UserRoundPlus } from "lucide-preact";
import { useEffect, useState } from "preact/hooks";
import { api } from "../api";
import { language, t } from "../i18n";
import { announce, attempt, openDialog } from "../ui/Dialog";
import { Field, Form, Values, plain } from "../ui/Form";
import { IconButton } from "../ui/IconButton";
import { useLoad } from "../ui/useLoad";

const NAMED = "kilocam-named";
let faceCameras: Promise<string[]> | undefined; // one request for all cards

export const forgetFaceCameras = (): void => (faceCameras = undefined);

function loadFaceCameras(): Promise<string[]> {
  faceCameras ??= api("get_face_settings", {}).then(({ cameras }) => cameras);
  faceCameras.catch(forgetFaceCameras);
  return faceCameras;
}

export const withWaitingSites = (text: string, { silent_regions: sites }: { silent_regions?: string[] }): string =>
  sites?.length ? `${text} · ${t("These sites get the change later: {0}", sites.join(", "))}` : text;

/** A list of results holds still, so the label itself shows the name that its event has just got or lost. */
export function useGivenName(event: string): string | undefined {
  const [given, setGiven] = useState({ event: "", name: "" });
  useEffect(() => {
    const take = (told: Event) => told instanceof CustomEvent && told.detail.event === event && setGiven(told.detail);
    addEventListener(NAMED, take);
    return () => removeEventListener(NAMED, take);
  }, [event]);
  return given.event === event ? given.name : undefined;
}

export function NameButton({ id, camera }: { id: string; camera: string }) {
  if (!useLoad(loadFaceCameras).data?.includes(camera)) return null;
  const open = () => openDialog(t("This is…"), <NameForm event={id} />);
  return <IconButton icon={UserRoundPlus} label={t("This is…")} onClick={open} showLabel />;
}

function NameForm({ event }: { event: string }) {
  const names = useLoad(() => api("list_people", {})).data?.items.map(({ name }) => name) ?? [];
  const [known, setKnown] = useState("");
  const save = async (values: Values) => {
    const person = await api("enrol_from_event", { event_id: event, name: known || values.text("name"), language });
    dispatchEvent(new CustomEvent(NAMED, { detail: { event, name: person.name } }));
    announce(withWaitingSites(t("The face was added to {0}", person.name), person));
  };
  const removeName = async () => {
    await api("remove_event_name", { id: event });
    dispatchEvent(new CustomEvent(NAMED, { detail: { event, name: "" } }));
    announce(t("Saved."));
  };
  const beside = useLoad(() => api("get_event", { id: event })).data?.face === "known" && (
    <button type="button" onClick={attempt(removeName)}>
      {t("The name is wrong")}
    </button>
  );
  return (
    <Form submit={t("Save")} onSubmit={save} beside={beside}>
      {!!names.length && <Field name="known" label={t("Person")} options={[["", t("Somebody new")], ...plain(names)]} onValue={setKnown} />}
      {!known && <Field name="name" label={t("Name")} autocomplete="off" required />}
      <small>{t("Add only people who have agreed. Kilocam keeps their faces until you remove them.")}</small>
    </Form>
  );
}
