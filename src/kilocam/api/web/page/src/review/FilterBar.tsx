// Day, camera, group, class and zone of the list. A phone has all but the day behind one button.
import { CalendarDays, ListFilter } from "lucide-preact";
import { useState } from "preact/hooks";
import { Calendar } from "./Calendar";
import { Filters, isNarrowed, noonOf } from "./filters";
import { IconButton } from "../ui/IconButton";
import { PHONE, useMedia } from "../ui/useMedia";
import { api } from "../api";
import { className } from "../ui/classes";
import { closeDialog, openDialog } from "../ui/Dialog";
import { formatDate } from "../format";
import { groupsOf, useRegionCameras } from "../session";
import { t } from "../i18n";
import { titleZone } from "../rules/useZoneTitle";
import { useExternalClasses } from "../events/useExternalClasses";
import { useLoad } from "../ui/useLoad";

const CLASSES = ["person", "vehicle", "animal", "bicycle", "unknown", "speech", "sound", "package", "state"];

type Given = { filters: Filters; change: (changed: Partial<Filters>) => void; classes: string[] };

export function FilterBar(given: Given) {
  const { filters, change } = given;
  const isPhone = useMedia(PHONE);
  const [isOpen, setOpen] = useState(isNarrowed(filters));
  const choose = (day: string) => {
    closeDialog();
    change({ day, show: day && "all" });
  };
  return (
    <div class="bar review-filters">
      <button
        class="chip"
        data-testid="calendar"
        onClick={() => openDialog(t("Choose a day"), <Calendar {...{ filters, choose }} />)}
      >
        <CalendarDays aria-hidden="true" />
        {filters.day ? formatDate(noonOf(filters.day)) : t("Today and yesterday")}
      </button>
      <button
        class="chip"
        aria-pressed={!filters.show}
        onClick={() => change({ show: filters.show ? "" : "all" })}
      >
        {t("Only unseen")}
      </button>
      {isPhone && (
        <IconButton
          icon={ListFilter}
          label={t("Filters")}
          pressed={isOpen || isNarrowed(filters)}
          onClick={() => setOpen(!isOpen)}
        />
      )}
      {(isOpen || !isPhone) && <Choices {...given} />}
    </div>
  );
}

function Choices({ filters, change, classes }: Given) {
  const cameras = useRegionCameras();
  const { data: zones = [] } = useLoad(async () => (await api("list_zones", {})).items);
  const labels = useExternalClasses([...CLASSES, ...classes]);
  const inGroup = cameras.filter(({ groups }) => !filters.group || groups.includes(filters.group));
  const names = new Map(inGroup.map(({ id, name }) => [id, name]));
  const drawn = zones.filter(({ camera }) => names.has(camera) && ["", camera].includes(filters.camera));
  const textOf = (name: keyof Filters, value: string) => {
    if (name === "class") return className(value, 2);
    if (name === "zone") return titleZone(drawn, value);
    return (name === "camera" && names.get(value)) || value;
  };
  const select = (name: keyof Filters, label: string, all: string, values: string[]) => {
    const options = [...new Set([...values, filters[name]])].filter(Boolean);
    const dependent = name === "group" ? { camera: "" } : {};
    return (
      !!options.length && (
        <select
          class={filters[name] ? "chip chosen" : "chip"}
          aria-label={label}
          value={filters[name]}
          onChange={({ currentTarget }) => change({ ...dependent, [name]: currentTarget.value })}
        >
          <option value="">{all}</option>
          {options.map((value) => (
            <option key={value} value={value}>
              {textOf(name, value)}
            </option>
          ))}
        </select>
      )
    );
  };
  const several = cameras.length > 1;
  const zoneNames = drawn.map(({ name }) => name).sort();
  return (
    <>
      {select("group", t("Group"), t("All groups"), several ? groupsOf(cameras) : [])}
      {select("camera", t("Camera"), t("All cameras"), several ? [...names.keys()] : [])}
      {select("class", t("Class"), t("All classes"), labels)}
      {select("zone", t("Zone"), t("All zones"), zoneNames)}
    </>
  );
}
