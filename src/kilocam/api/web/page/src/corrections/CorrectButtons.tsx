// The buttons that dismiss or erase an event, or give it another class or a name.
import { Ban, Tag } from "lucide-preact";
import { t } from "../i18n";
import { NameButton } from "../people/NameButton";
import { isOperator, operates, useShared } from "../session";
import { classIcon, className } from "../ui/classes";
import { attempt } from "../ui/Dialog";
import { IconButton } from "../ui/IconButton";
import { Menu } from "../ui/Menu";
import { Corrected, correct } from "./changes";
import { EraseButton } from "../erasing/EraseDialog";
import "./corrections.css";

const CLASSES = [
  ...["person", "car", "truck", "bus", "motorcycle", "bicycle", "cat", "dog", "bird"],
  ...["horse", "sheep", "cow", "bear", "boat", "train", "backpack", "suitcase", "handbag"],
];
const OBJECTS = [...CLASSES, "vehicle", "animal", "unknown"];

type Given = { event: Corrected & { class?: string; source?: string } };

export function CorrectButtons({ event }: Given) {
  const { session } = useShared();
  const label = event.class ?? "";
  const erase = session.role === "admin" && event.source !== "health" && <EraseButton id={event.id} />;
  if (!OBJECTS.includes(label) || event.source === "external" || !operates(session, event.camera))
    return erase ? <div class="correct-buttons">{erase}</div> : null;
  return (
    <div class="correct-buttons">
      <IconButton
        icon={Ban}
        label={label === "person" ? t("Not a person") : t("Dismiss as false")}
        onClick={attempt(() => correct(event, null))}
      />
      <Menu icon={Tag} label={t("Correct the class")}>
        {CLASSES.filter((each) => each !== label).map((each) => (
          <IconButton
            key={each}
            icon={classIcon(each)}
            label={className(each)}
            onClick={attempt(() => correct(event, each))}
            showLabel
          />
        ))}
      </Menu>
      {label === "person" && event.source !== "camera" && isOperator(session) && <NameButton {...event} />}
      {erase}
    </div>
  );
}
