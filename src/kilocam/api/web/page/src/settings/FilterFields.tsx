// A camera's least score and size for each class, and what they would have done to its past events.
import { useEffect, useState } from "preact/hooks";
import { api } from "../api";
import { EventPicture } from "../events/EventPicture";
import { formatMoment } from "../format";
import { language, t } from "../i18n";
import { CameraOut, LeftOutEvent } from "../operations";
import { className } from "../ui/classes";
import { Trouble } from "../ui/Form";
import { useLoad } from "../ui/useLoad";
import "./filters.css";

const NAMES = ["min_score", "min_area"] as const;
const USUAL = ["person", "vehicle", "animal", "unknown"];
const OTHERS =
  "car truck bus train boat cycle bicycle motorcycle bird cat dog horse sheep cow bear bag backpack suitcase handbag";
const TYPING_MS = 400;
const PAGE = 6;

type Limits = Record<string, number>;

/** `person=0.6,car=0.5`, as the API takes it in URLs. */
export const limitsText = (limits: Limits = {}): string =>
  Object.entries(limits)
    .map(([label, limit]) => `${label}=${limit}`)
    .sort()
    .join();

export const limitsOf = (pairs: string[]): Limits =>
  Object.fromEntries(pairs.map((pair) => pair.split("=")).map(([label, limit]) => [label, Number(limit)]));

const nameOf = (label: string) => (label === "cycle" ? t("Bicycles and motorcycles") : className(label, 2));
const percent = (share: number) => share.toLocaleString(language, { style: "percent", maximumSignificantDigits: 2 });
const scaled = (value: number, factor: number) => Number((value * factor).toPrecision(10));

export function FilterFields({ camera, isFixed }: { camera: CameraOut; isFixed: boolean }) {
  const [limits, setLimits] = useState({ min_score: camera.min_score ?? {}, min_area: camera.min_area ?? {} });
  const [labels, setLabels] = useState([...new Set([...USUAL, ...NAMES.flatMap((name) => Object.keys(limits[name]))])]);
  const [isOpen, setOpen] = useState(false);
  const titles = { min_score: t("Least score, %"), min_area: t("Least size, % of the picture") };
  const change = (name: (typeof NAMES)[number], label: string, input: HTMLInputElement) => {
    const { [label]: _, ...others } = limits[name];
    const isSet = input.value !== "" && input.validity.valid;
    setLimits({ ...limits, [name]: isSet ? { ...others, [label]: scaled(input.valueAsNumber, 0.01) } : others });
  };
  const field = (name: (typeof NAMES)[number], label: string) => {
    const stored = camera[name]?.[label];
    return (
      <input
        type="number"
        inputMode="decimal"
        min={0}
        max={100}
        step="any"
        aria-label={`${nameOf(label)}: ${titles[name]}`}
        defaultValue={stored === undefined ? "" : String(scaled(stored, 100))}
        onInput={({ currentTarget }) => change(name, label, currentTarget)}
        onInvalid={({ currentTarget }) => currentTarget.closest("details")!.setAttribute("open", "")}
      />
    );
  };
  return (
    <details class="filters" onToggle={({ currentTarget }) => setOpen(currentTarget.open)}>
      <summary>{t("Least score and size")}</summary>
      <p class="dim">
        {t("An object gets an event once it reaches both. An empty field sets no limit.")}{" "}
        {isFixed && t("You can try values here, and then write them into the settings file.")}
      </p>
      <table>
        <thead>
          <tr>
            <th>{t("Class")}</th>
            {NAMES.map((name) => (
              <th key={name}>{titles[name]}</th>
            ))}
          </tr>
        </thead>
        <tbody>
          {labels.map((label) => (
            <tr key={label}>
              <th scope="row">{nameOf(label)}</th>
              <td>{label !== "unknown" && field("min_score", label)}</td>
              <td>{field("min_area", label)}</td>
            </tr>
          ))}
        </tbody>
      </table>
      <select aria-label={t("Add a class")} value="" onChange={({ currentTarget }) => setLabels([...labels, currentTarget.value])}>
        <option value="">{t("Add a class")}</option>
        {OTHERS.split(" ")
          .filter((label) => !labels.includes(label))
          .map((label) => (
            <option key={label} value={label}>
              {nameOf(label)}
            </option>
          ))}
      </select>
      {!isFixed && NAMES.map((name) => <input key={name} type="hidden" name={name} value={limitsText(limits[name])} />)}
      {isOpen && <Preview id={camera.id} min_score={limitsText(limits.min_score)} min_area={limitsText(limits.min_area)} />}
    </details>
  );
}

function Preview(typed: { id: string; min_score: string; min_area: string }) {
  const [tried, setTried] = useState(typed);
  const [count, setCount] = useState(PAGE);
  useEffect(() => {
    const timer = setTimeout(() => setTried(typed), TYPING_MS);
    return () => clearTimeout(timer);
  }, [typed.min_score, typed.min_area]);
  const { data, trouble } = useLoad(() => api("preview_object_filters", tried), [tried.min_score, tried.min_area]);
  if (trouble) return <Trouble text={trouble} />;
  if (!data || !(tried.min_score || tried.min_area)) return null;
  return (
    <>
      <p role="status">
        {data.checked
          ? t("Past events of these classes that would have been left out: {0} of {1}", data.left_out.length, data.checked)
          : t("This camera has no past events of these classes.")}
      </p>
      <ul>
        {data.left_out.slice(0, count).map((each) => (
          <LeftOut key={each.id} event={each} />
        ))}
      </ul>
      {data.left_out.length > count && (
        <button type="button" onClick={() => setCount(count + 2 * PAGE)}>
          {t("Show more")}
        </button>
      )}
    </>
  );
}

function LeftOut({ event }: { event: LeftOutEvent }) {
  const { data } = useLoad(() => api("get_event", { id: event.id }));
  if (!data) return null;
  return (
    <li>
      <div>
        <EventPicture event={data} />
      </div>
      <small>{t("{0}: score {1}, size {2}", className(data.class), percent(data.score), percent(event.area))}</small>
      <small>{formatMoment(Date.parse(data.start))}</small>
    </li>
  );
}
