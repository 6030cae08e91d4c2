// Pictures of a box, each with a button for each state. A second click takes the choice back.
import { X } from "lucide-preact";
import { useState } from "preact/hooks";
import { urlOf } from "../api";
import { formatWhen } from "../format";
import { t } from "../i18n";
import { StateBoxOut, StateExampleOut } from "../operations";
import { attempt } from "../ui/Dialog";
import { IconButton } from "../ui/IconButton";
import { UNKNOWN, colourOf, idsOf } from "./stateText";

export type Sorting = {
  box: StateBoxOut;
  examples: StateExampleOut[];
  /** Without a time: the present picture. Without a state: it is no example. */
  sort: (at: string | null, state: string) => Promise<void>;
};

export function SortPictures({ times, ...given }: Sorting & { times: string[]; isRemovable?: boolean }) {
  return (
    <ul class="state-pictures">
      {times.map((at) => (
        <Picture key={at} at={at} {...given} />
      ))}
    </ul>
  );
}

function Picture({ at, box, examples, sort, isRemovable }: Sorting & { at: string; isRemovable?: boolean }) {
  const [wanted, setWanted] = useState<string>();
  const example = examples.find((each) => each.at === at);
  const state = wanted ?? example?.state;
  const miss = example?.verdict !== example?.state && example?.verdict;
  const choose = (next: string) =>
    attempt(() => {
      setWanted(next);
      return sort(at, next).finally(() => setWanted((was) => (was === next ? undefined : was)));
    });
  const when = formatWhen(Date.parse(at));
  return (
    <li class="card" style={state ? colourOf(box, state) : {}} aria-busy={wanted !== undefined} data-at={at}>
      <div class="picture">
        <img src={urlOf("get_state_picture", { ...idsOf(box), at })} alt="" loading="lazy" />
        {miss && <span class="why">{miss === UNKNOWN ? t("Unlike the other examples") : t("Taken for “{0}”", miss)}</span>}
        {isRemovable && <IconButton icon={X} label={t("Leave this picture out")} onClick={choose("")} />}
      </div>
      <a href={`#/camera/${box.camera}?at=${at}`}>
        <small>{when}</small>
      </a>
      <div class="bar" role="group" aria-label={when}>
        {box.states.map(({ name }) => (
          <button key={name} aria-pressed={name === state} onClick={choose(name === state ? "" : name)}>
            {name}
          </button>
        ))}
      </div>
    </li>
  );
}
