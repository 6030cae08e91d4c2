// Words for what Kilocam recognises beside objects: sounds, states, parcels and faces.
import { EventOut } from "../operations";
import { Option } from "../ui/Form";
import { language, t } from "../i18n";

const SOUNDS = new Map([
  ["alarm", t("Alarm")],
  ["applause", t("Applause")],
  ["baby crying", t("Baby crying")],
  ["bang", t("Bang")],
  ["barking", t("Barking")],
  ["bell", t("Bell")],
  ["breaking", t("Breaking")],
  ["breaking glass", t("Breaking glass")],
  ["car alarm", t("Car alarm")],
  ["crash", t("Crash")],
  ["crying", t("Crying")],
  ["doorbell", t("Doorbell")],
  ["drilling", t("Drilling")],
  ["explosion", t("Explosion")],
  ["fire alarm", t("Fire alarm")],
  ["fireworks", t("Fireworks")],
  ["footsteps", t("Footsteps")],
  ["gunshot", t("Gunshot")],
  ["helicopter noise", t("Helicopter noise")],
  ["horn", t("Horn")],
  ["knocking", t("Knocking")],
  ["laughter", t("Laughter")],
  ["meowing", t("Meowing")],
  ["motorcycle noise", t("Motorcycle noise")],
  ["music", t("Music")],
  ["rain", t("Rain")],
  ["reversing beeps", t("Reversing beeps")],
  ["ringing", t("Ringing")],
  ["sawing", t("Sawing")],
  ["screaming", t("Screaming")],
  ["shouting", t("Shouting")],
  ["siren", t("Siren")],
  ["skidding", t("Skidding")],
  ["slam", t("Slam")],
  ["smoke alarm", t("Smoke alarm")],
  ["thunder", t("Thunder")],
  ["train noise", t("Train noise")],
]);
export const PARCEL_STATES: Option[] = [
  ["delivered", t("Parcel delivered")],
  ["taken", t("Parcel taken")],
];
export const FACES: Option[] = [
  ["stranger", t("Stranger")],
  ["known", t("Known person")],
  ["not_seen", t("Person, face not seen")],
];

export const soundName = (sound: string): string => SOUNDS.get(sound) ?? sound;

export const soundOptions = (sounds: string[] = []): Option[] =>
  sounds.map((each): Option => [each, soundName(each)]).sort(([, one], [, other]) => one.localeCompare(other, language));

export type Recognised = Partial<Pick<EventOut, "sound" | "state_box" | "state" | "person_event">>;

/** `Breaking glass`, `Gate: open` or `Parcel delivered`; empty for other events. */
export function describeRecognised({ sound, state_box, state = "" }: Recognised): string {
  if (sound) return soundName(sound);
  return state_box ? `${state_box}: ${state}` : (new Map(PARCEL_STATES).get(state) ?? "");
}
