// Colour, icon and name of each class of event. A detector's further classes keep their labels.
import * as icons from "lucide-preact";
import { humanise } from "../format";
import { language, t } from "../i18n";

/** Each has a colour of its name in style.css. */
export type ClassFamily = "person" | "vehicle" | "animal" | "other";

const CLASSES = new Map<string, [ClassFamily, icons.LucideIcon, one: string, several: string]>([
  ["person", ["person", icons.PersonStanding, t("Person"), t("People")]],
  ["vehicle", ["vehicle", icons.Car, t("Vehicle"), t("Vehicles")]],
  ["car", ["vehicle", icons.Car, t("Car"), t("Cars")]],
  ["truck", ["vehicle", icons.Truck, t("Truck"), t("Trucks")]],
  ["bus", ["vehicle", icons.Bus, t("Bus"), t("Buses")]],
  ["train", ["vehicle", icons.TrainFront, t("Train"), t("Trains")]],
  ["boat", ["vehicle", icons.Ship, t("Boat"), t("Boats")]],
  ["bicycle", ["vehicle", icons.Bike, t("Bicycle"), t("Bicycles")]],
  ["cyclist", ["vehicle", icons.Bike, t("Cyclist"), t("Cyclists")]],
  ["motorcycle", ["vehicle", icons.Bike, t("Motorcycle"), t("Motorcycles")]],
  ["animal", ["animal", icons.PawPrint, t("Animal"), t("Animals")]],
  ["bird", ["animal", icons.Bird, t("Bird"), t("Birds")]],
  ["cat", ["animal", icons.Cat, t("Cat"), t("Cats")]],
  ["dog", ["animal", icons.Dog, t("Dog"), t("Dogs")]],
  ["horse", ["animal", icons.PawPrint, t("Horse"), t("Horses")]],
  ["sheep", ["animal", icons.PawPrint, t("Sheep"), t("Sheep")]],
  ["cow", ["animal", icons.PawPrint, t("Cow"), t("Cows")]],
  ["bear", ["animal", icons.PawPrint, t("Bear"), t("Bears")]],
  ["bag", ["other", icons.Luggage, t("Bag"), t("Bags")]],
  ["backpack", ["other", icons.Backpack, t("Backpack"), t("Backpacks")]],
  ["suitcase", ["other", icons.Luggage, t("Suitcase"), t("Suitcases")]],
  ["handbag", ["other", icons.Luggage, t("Handbag"), t("Handbags")]],
  ["unknown", ["other", icons.CircleQuestionMark, t("Something moved"), t("Unknown things")]],
  ["text", ["other", icons.ScanText, t("Text"), t("Texts")]],
  ["speech", ["other", icons.Speech, t("Speech"), t("Spoken sentences")]],
  ["sound", ["other", icons.AudioLines, t("Noise"), t("Noises")]],
  ["state", ["other", icons.DoorOpen, t("State"), t("States")]],
  ["motion", ["other", icons.Activity, t("Motion"), t("Movements")]],
  ["line", ["other", icons.Spline, t("Line crossing"), t("Line crossings")]],
  ["input", ["other", icons.Zap, t("Input signal"), t("Input signals")]],
  ["doorbell", ["other", icons.BellRing, t("Doorbell"), t("Doorbells")]],
  ["package", ["other", icons.Package, t("Package"), t("Packages")]],
]);

export const classFamily = (label: string): ClassFamily => CLASSES.get(label)?.[0] ?? "other";

export const classIcon = (label: string): icons.LucideIcon => CLASSES.get(label)?.[1] ?? icons.Shapes;

/** `Person` or `People`, without the number. */
export const className = (label: string, count = 1): string =>
  CLASSES.get(label)?.[count === 1 ? 2 : 3] ?? humanise(label);

/** `3 people`. German nouns keep their capitals. */
export function countClass(label: string, count: number): string {
  const name = label === "unknown" && count === 1 ? t("Unknown thing") : className(label, count);
  if (label === "unknown") return `${count.toLocaleString(language)} ${name[0]!.toLowerCase()}${name.slice(1)}`;
  return `${count.toLocaleString(language)} ${language === "de" ? name : name.toLowerCase()}`;
}
