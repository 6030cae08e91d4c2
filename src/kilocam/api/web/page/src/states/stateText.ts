// Words and colours for the states of a box.
import { StateBoxOut } from "../operations";
import { t } from "../i18n";

export const UNKNOWN = "unknown";
const COLOURS = ["--person", "--accent", "--good", "--other", "--warn", "--vehicle"];

export const idsOf = ({ camera, id }: StateBoxOut) => ({ id: camera, box_id: id });
export const stateName = (state: string): string => (state === UNKNOWN ? t("Not known") : state);

export const colourOf = ({ states }: StateBoxOut, state: string) => ({
  "--state": `var(${COLOURS[states.findIndex(({ name }) => name === state)] ?? "--dim"})`,
});

export const whyUnknown = (reason: string): string =>
  ({
    not_taught: t("Sort pictures of two states first"),
    not_analysed: t("Waiting for the analysis of this camera"),
    no_model: t("The model is missing"),
    covered: t("Somebody or something is in front"),
    unfamiliar: t("It looks like none of the examples"),
    masked: t("The box touches a mask"),
    camera_fault: t("The camera's picture has a fault"),
  })[reason] ?? "";
