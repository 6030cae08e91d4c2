// The kinds of rules that a camera can have.
import { Ban, EyeOff, Gauge, Grip, Hourglass, LucideIcon, Luggage, Package, Pentagon, Spline, Users } from "lucide-preact";
import { Option } from "../ui/Form";
import { RuleOut } from "../operations";
import { t } from "../i18n";

export type Point = [number, number];
export type Kind = RuleOut["kind"] | "ignore";
/** The API lists ignored areas apart, but they are drawn like rules. */
export type Rule = Omit<RuleOut, "kind" | "version" | "updated"> & { kind: Kind };
/** The field that holds the points of a rule, and how many it takes. */
type Shape = { field: "polygon" | "line" | "image"; least: number; most: number };
type KindInfo = { icon: LucideIcon; name: string; how: string; shape?: Shape; needsZone?: boolean };

const AREA: Shape = { field: "polygon", least: 3, most: 64 };

export const KINDS: Record<Kind, KindInfo> = {
  zone: { icon: Pentagon, name: t("Zone"), how: t("Mark the zone's corners in the picture"), shape: AREA },
  line: {
    icon: Spline,
    name: t("Counting line"),
    how: t("Drag a line, or mark its two ends. The arrow shows the way in"),
    shape: { field: "line", least: 2, most: 2 },
  },
  speed: {
    icon: Gauge,
    name: t("Speed limit"),
    how: t("Mark the four corners of a rectangle on the ground whose size you know"),
    shape: { field: "image", least: 4, most: 4 },
  },
  loitering: {
    icon: Hourglass,
    name: t("Loitering"),
    how: t("Counts who stays in a zone for long"),
    needsZone: true,
  },
  crowd: {
    icon: Users,
    name: t("Crowd"),
    how: t("Counts how often many are in a zone at once"),
    needsZone: true,
  },
  left_object: {
    icon: Luggage,
    name: t("Left object"),
    how: t("Counts bags that stay in a zone with nobody near"),
    needsZone: true,
  },
  ignore: {
    icon: Ban,
    name: t("Ignored area"),
    how: t("Mark the corners. Objects whose feet or wheels are inside make no events"),
    shape: AREA,
  },
  mask: {
    icon: EyeOff,
    name: t("Mask"),
    how: t("Mark the corners of what viewers, alerts and other programs are not to see"),
    shape: AREA,
  },
  blur: {
    icon: Grip,
    name: t("Blur"),
    how: t("For viewers. Some are missed: where nobody may be seen, add a mask"),
  },
};

export const PARCEL_CLASS = "package";
/** To the API it is a zone that names this class. */
export const PARCEL_AREA: KindInfo = {
  icon: Package,
  name: t("Parcel area"),
  how: t("Mark the corners of the ground where parcels are left"),
  shape: AREA,
};

type Drawn = Pick<Rule, "kind" | "classes">;

export const isParcelArea = ({ kind, classes }: Drawn): boolean => kind === "zone" && !!classes?.includes(PARCEL_CLASS);

export const isOnlyForParcels = (drawn: Drawn): boolean => isParcelArea(drawn) && drawn.classes!.length === 1;

export const kindOf = (drawn: Drawn): KindInfo => (isOnlyForParcels(drawn) ? PARCEL_AREA : KINDS[drawn.kind]);

export const BLURRED: Option[] = [
  ["people", t("People")],
  ["heads", t("Heads")],
  ["vehicles", t("Vehicles")],
  ["plates", t("Number plates")],
];

export const hidesParts = (kind: Kind): boolean => kind === "mask" || kind === "blur";

export const hasHits = (kind: Kind): boolean => !hidesParts(kind) && kind !== "ignore";

export const pointsOf = (rule: Rule) => (rule.polygon ?? rule.image ?? rule.line ?? []) as Point[];

/** Why the count of a line is too low, and the remedy. */
export const uncountableText = (): string =>
  t("Much moves across this line that the detector does not find. Mount the camera lower, or add a larger detector.");
