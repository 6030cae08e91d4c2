// The switch between one region and all, and the notice of regions that did not answer.
import { useEffect, useLayoutEffect } from "preact/hooks";
import { CENTRAL, camerasOfRegion, chooseRegion } from "./chosenRegion";
import { forgetSilent, useSilentRegions } from "./silentRegions";
import { useShared } from "../session";
import { t } from "../i18n";

export function RegionSwitch({ region, setRegion }: { region: string; setRegion: (name: string) => void }) {
  const { cameras, sites } = useShared();
  const names = (sites ?? []).filter((each) => each.cameras.length).map((each) => each.name);
  if (camerasOfRegion(cameras, sites ?? [], CENTRAL).length) names.unshift(CENTRAL);
  const choose = (name: string) => {
    chooseRegion(name);
    setRegion(name);
  };
  const isGone = !!region && !!sites && !!cameras.length && (names.length < 2 || !names.includes(region));
  useEffect(() => void (isGone && choose("")), [isGone]);
  if (names.length < 2) return null;
  return (
    <select class="region" aria-label={t("Region")} value={region} onChange={(e) => choose(e.currentTarget.value)}>
      <option value="">{t("All regions")}</option>
      {names.map((name) => (
        <option key={name} value={name}>
          {name === CENTRAL ? t("Central server") : name}
        </option>
      ))}
    </select>
  );
}

/** Another `view` has other answers, so the notice goes until one of them lacks a region. */
export function SilentRegionsBanner({ view }: { view: string }) {
  useLayoutEffect(forgetSilent, [view]);
  const names = useSilentRegions();
  if (!names.length) return null;
  return (
    <p class="trouble banner" role="status" data-testid="silent-regions">
      {t("No answer from {0}. What happened there is missing here.", names.join(", "))}
    </p>
  );
}
