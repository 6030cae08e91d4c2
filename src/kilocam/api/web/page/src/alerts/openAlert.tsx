// Opens the editor of an alert from any view. Before the first account exists, it asks for that.
import { BellPlus } from "lucide-preact";
import { AlertForm, AlertStart } from "./AlertForm";
import { FirstAdministrator } from "../account/Invitation";
import { IconButton } from "../ui/IconButton";
import { SessionOut } from "../operations";
import { isOperator, useShared } from "../session";
import { openDialog } from "../ui/Dialog";
import { t } from "../i18n";

const WAITING = "waiting-alert";

/** A session without a user can only save a search. */
export const mayOpenAlert = (session: SessionOut): boolean => !!session.user || isOperator(session);

export function openAlert(start: AlertStart, reload?: () => void): void {
  openDialog(start.alert?.id ? start.alert.name! : t("New alert"), <Editor {...{ start, reload }} />);
}

/** The button that makes an alert of a search or of a proposal. */
export function AlertMe({ start, ...button }: { start: AlertStart; label: string; class: string }) {
  if (!mayOpenAlert(useShared().session)) return null;
  return <IconButton {...button} icon={BellPlus} onClick={() => openAlert(start)} showLabel />;
}

/** Goes on with the alert for which the account was created; that has loaded the page again. */
export function openWaitingAlert(reload: () => void): void {
  const start = sessionStorage.getItem(WAITING);
  sessionStorage.removeItem(WAITING);
  if (start) openAlert(JSON.parse(start), reload);
}

function Editor({ start, reload }: { start: AlertStart; reload?: () => void }) {
  if (!useShared().isFirst) return <AlertForm {...start} reload={reload} />;
  return (
    <div class="form">
      <p>{t("Alerts go to a person. Create your account, and then the alert.")}</p>
      <FirstAdministrator next="#/notifications" onCreated={() => sessionStorage.setItem(WAITING, JSON.stringify(start))} />
    </div>
  );
}
