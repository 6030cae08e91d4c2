// One field for all: what is typed is searched for, Enter gets it an answer, a picture is compared.
import { ArrowRight, Search } from "lucide-preact";
import { PictureChooser } from "./ImageSearch";
import { Plan } from "../operations";
import { t } from "../i18n";
import { Camera } from "../api";
import { isImported } from "../live/cameraState";

/** What was typed, and whether it was asked; or a picture. */
export type SearchInput = {
  words: string;
  asked: boolean;
  plan?: Plan; // changed by its chips; it is asked in place of the words
  previous?: Plan; // of the answer before, from the address
  replaces?: boolean; // the last question of the conversation
  conversation?: string; // its id, from the address; empty: a new one; missing: the present one
  picture?: File;
};
export const EMPTY_INPUT: SearchInput = { words: "", asked: false };

type Given = { wanted: SearchInput; want: (wanted: SearchInput) => void; camera?: Camera };

export function SearchField({ wanted, want, camera }: Given) {
  const { words } = wanted;
  const name = camera?.name ?? "gate";
  return (
    <form
      class="field"
      role="search"
      onSubmit={(event) => {
        event.preventDefault();
        want({ words, asked: true });
      }}
    >
      <Search aria-hidden="true" />
      <input
        type="search"
        dir="auto"
        maxLength={500}
        aria-label={t("Search or ask what was seen")}
        placeholder={
          isImported(camera)
            ? t("Search, or ask: what happened at {0}?", name)
            : t("Search, or ask: how many people were at {0} today?", name)
        }
        value={words}
        onInput={(event) => want({ words: event.currentTarget.value, asked: false })}
      />
      <button class="icon" disabled={!words.trim()} aria-label={t("Ask")} title={t("Ask")}>
        <ArrowRight aria-hidden="true" />
      </button>
      <PictureChooser take={(picture) => want({ ...EMPTY_INPUT, picture })} />
    </form>
  );
}
