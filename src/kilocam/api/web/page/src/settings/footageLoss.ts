// Before a change shortens retention: how much stored footage it deletes, and the question.
import { api } from "../api";
import { formatBytes, formatDuration } from "../format";
import { Operations } from "../operations";
import { t } from "../i18n";

type Changes = Operations["preview_retention"][0]["changes"];
type Loss = Operations["preview_retention"][1];
const MAX_CHANGES = 2000; // of one request

/** Empty if nothing is lost. */
export function describeLoss({ cameras, deleted_s, thinned_s, about_bytes, is_upper_bound }: Loss): string {
  if (!cameras) return "";
  const amount = (seconds: number) =>
    is_upper_bound ? t("up to {0}", formatDuration(1000 * seconds)) : formatDuration(1000 * seconds);
  return [
    !!deleted_s && t("This deletes {0} of stored footage.", amount(deleted_s)),
    !!thinned_s && t("This leaves only key frames of {0} of stored footage.", amount(thinned_s)),
    !!about_bytes && t("That is about {0}.", formatBytes(about_bytes)),
    t("Cameras that lose footage: {0}. Undo does not bring it back.", cameras),
  ]
    .filter(Boolean)
    .join(" ");
}

/** Asks if the changes delete footage, and throws if the user says no. */
export async function confirmLoss(changes: Changes): Promise<void> {
  for (let first = 0; first < changes.length; first += MAX_CHANGES) {
    const loss = await api("preview_retention", { changes: changes.slice(first, first + MAX_CHANGES) });
    ask(describeLoss(loss));
  }
}

/** The same for the default and the size limit. */
export async function confirmDefaultLoss(change: Operations["preview_default_retention"][0]): Promise<void> {
  const loss = await api("preview_default_retention", change);
  const over = loss.over_limit_bytes;
  const bySize = over ? t("The size limit deletes the oldest {0} from the disks.", formatBytes(over)) : "";
  ask(`${describeLoss(loss)} ${bySize}`.trim());
}

/** A site applies its retention itself, so the amount is not known here. */
export const confirmSiteLoss = (): void =>
  ask(t("The site deletes footage that is older than the new time. Undo does not bring it back."));

function ask(loss: string): void {
  if (loss && !confirm(`${loss}\n\n${t("Delete this footage?")}`)) throw new Error(t("Nothing was changed."));
}
