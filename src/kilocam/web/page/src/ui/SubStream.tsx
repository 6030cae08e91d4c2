// The choice to watch a camera's sub stream; it holds while the camera's page is open.
import { useEffect } from "preact/hooks";
import { t } from "../i18n";

let chosen = ""; // id of the camera

export const isSubStreamChosen = (id: string | undefined): boolean => !!id && id === chosen;

type Props = { id: string; onChoose: () => void };

export function SubStreamButton({ id, onChoose }: Props) {
  useEffect(() => () => void (chosen = ""), [id]);
  const choose = () => {
    chosen = isSubStreamChosen(id) ? "" : id;
    onChoose();
  };
  return (
    <button aria-pressed={isSubStreamChosen(id)} title={t("The camera’s smaller video")} onClick={choose}>
      {t("Sub stream")}
    </button>
  );
}
