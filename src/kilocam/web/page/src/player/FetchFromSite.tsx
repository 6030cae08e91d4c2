// Footage that another place has, and that is fetched from there.
import { useEffect, useState } from "preact/hooks";
import { Footage, fetchFootage, fetched } from "../api";
import { FetchOut } from "../operations";
import { isInside } from "./timeline/footage";
import { formatClock } from "../format";
import { t } from "../i18n";

const ASK_MS = 1500;
const HALF_MS = 30_000; // fetched before and after the moment

type Props = { id: string; at: number; found: Footage | null; onHere: () => void };

/** Offers to fetch what the site has of a moment; says how far it has come. */
export function FetchFromSite({ id, at, found, onHere }: Props) {
  const [order, setOrder] = useState<FetchOut | null>(null);
  const [trouble, setTrouble] = useState("");
  useEffect(() => {
    if (!order || order.state === "here" || order.state === "failed") return;
    const timer = setTimeout(async () => {
      try {
        const now = await fetched(order.id);
        setOrder(now);
        if (now.state === "here") onHere();
      } catch {
        setOrder({ ...order }); // asked again
      }
    }, ASK_MS);
    return () => clearTimeout(timer);
  }, [order]);
  const begin = () =>
    fetchFootage(id, at - HALF_MS, Math.min(Date.now() - 5000, at + HALF_MS))
      .then(setOrder)
      .catch((error) => setTrouble(error.message));

  if (order && order.state !== "here") {
    const share = order.size ? ` ${Math.floor((100 * order.come) / order.size)} %` : "";
    const text = order.state === "failed" ? order.problem : t("Fetching it from the site…{0}", share);
    return (
      <p class={order.state === "failed" ? "trouble" : "dim"} data-testid="at-site">
        {text}
      </p>
    );
  }
  const there = found?.at_site.some((span) => isInside(span, at));
  if (!there || (order && isInside(order, at))) return null;
  return (
    <p class={trouble ? "trouble" : "dim"} data-testid="at-site">
      {trouble || t("{0} is recorded at the site.", formatClock(at))}{" "}
      <button onClick={begin}>{t("Fetch this minute")}</button>
    </p>
  );
}
