// Less data, for phones and poor links: as the browser hints, until somebody chooses.
import { t } from "../i18n";

const KEY = "data-saver";

export function isDataSaverOn(): boolean {
  const chosen = localStorage.getItem(KEY);
  const { connection } = navigator as Navigator & { connection?: { saveData?: boolean } };
  return chosen === null ? !!connection?.saveData : chosen === "on";
}

type Props = { saves: boolean; onChoose: (saves: boolean) => void };

export function DataSaverButton({ saves, onChoose }: Props) {
  const choose = () => {
    localStorage.setItem(KEY, saves ? "off" : "on");
    onChoose(!saves);
  };
  return (
    <button aria-pressed={saves} title={t("Smaller pictures, for phones and poor links")} onClick={choose}>
      {t("Data saver")}
    </button>
  );
}
