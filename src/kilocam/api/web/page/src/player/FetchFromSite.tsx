// Footage that another place has, and that is fetched from there.
import { useRef, useState } from "preact/hooks";
import { Footage } from "../api";
import { FetchOut } from "../operations";
import { runOperation } from "../operations/runOperation";
import { isInside } from "./timeline/footage";
import { formatClock } from "../format";
import { t } from "../i18n";

const HALF_MS = 30_000; // fetched before and after the moment

type Props = { id: string; at: number; found: Footage | null; onHere: () => void };

/** Offers to fetch what the site has of a moment; says how far it has come. */
export function FetchFromSite({ id, at, found, onHere }: Props) {
  const [order, setOrder] = useState<FetchOut | null>(null);
  const [trouble, setTrouble] = useState("");
  const [progress, setProgress] = useState<number | null>(null);
  const arrived = useRef(onHere);
  arrived.current = onHere;
  const begin = async () => {
    const from = new Date(at - HALF_MS).toISOString();
    const to = new Date(Math.min(Date.now() - 5000, at + HALF_MS)).toISOString();
    setTrouble("");
    setProgress(0);
    try {
      setOrder((await runOperation("fetch_footage", { id, from, to }, setProgress)) as FetchOut);
      arrived.current();
    } catch (error) {
      setTrouble((error as Error).message);
    }
    setProgress(null);
  };

  if (progress !== null)
    return (
      <p class="dim" data-testid="at-site">
        {t("Fetching it from the site…{0}", progress ? ` ${Math.floor(100 * progress)} %` : "")}
      </p>
    );
  const there = found?.at_site.some((span) => isInside(span, at));
  if (!there || (order && isInside(order, at))) return null;
  return (
    <p class={trouble ? "trouble" : "dim"} data-testid="at-site">
      {trouble || t("{0} is recorded at the site.", formatClock(at))}{" "}
      <button onClick={begin}>{t("Fetch this minute")}</button>
    </p>
  );
}
