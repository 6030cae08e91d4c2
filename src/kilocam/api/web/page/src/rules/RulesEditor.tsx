// The rules of a camera below its picture: their list, or the form of one of them.
import { useLayoutEffect, useRef } from "preact/hooks";
import { PencilRuler } from "lucide-preact";
import { api } from "../api";
import { DraftForm } from "./DraftForm";
import { KINDS, Kind, isParcelArea } from "./kinds";
import { DrawParcelArea, ParcelModel } from "./ParcelArea";
import { TeachStateLink } from "../states/CameraStates";
import { Menu } from "../ui/Menu";
import { RuleRow } from "./RuleRow";
import { Rules } from "./useRules";
import { operates, useShared } from "../session";
import { useLoad } from "../ui/useLoad";
import { t } from "../i18n";
import "./rules.css";

export function RulesEditor(given: Rules & { camera: string }) {
  const { camera, rules, draft, isLoaded } = given;
  const { session } = useShared();
  const mayChange = operates(session, camera);
  const alerts = useLoad(async () => (session.user ? (await api("list_notification_rules", {})).items : []));
  const panel = useRef<HTMLElement>(null);
  const hadDraft = useRef(false);
  useLayoutEffect(() => {
    // The form had the focus.
    if (hadDraft.current && !draft) panel.current?.focus();
    hadDraft.current = !!draft;
  }, [!draft]);
  if (!mayChange && !rules.length) return null;
  return (
    <section ref={panel} class="rules-panel" data-testid="rules" tabindex={-1} aria-label={t("Rules")}>
      {draft ? (
        <DraftForm {...given} draft={draft} />
      ) : (
        <>
          <h2>{t("Rules")}</h2>
          {isLoaded && !rules.length && (
            <small>{t("“Add a rule” counts who enters a zone or crosses a line, or hides a part of the picture.")}</small>
          )}
          <ul class="rule-list">
            {rules.map((rule) => (
              <RuleRow key={rule.name} {...given} rule={rule} alerts={alerts} />
            ))}
          </ul>
          {mayChange && rules.some(isParcelArea) && <ParcelModel />}
        </>
      )}
    </section>
  );
}

export function AddRuleMenu({ rules, draw, camera, showLabel }: Rules & { camera: string; showLabel: boolean }) {
  const has = (kind: Kind) => rules.some((rule) => rule.kind === kind);
  const kinds = (Object.keys(KINDS) as Kind[]).filter((kind) => kind !== "blur" || !has(kind));
  return (
    <Menu icon={PencilRuler} label={t("Add a rule")} showLabel={showLabel}>
      {kinds.map((kind) => {
        const { icon: Icon, name, needsZone } = KINDS[kind];
        const lacksZone = needsZone && !has("zone");
        const begin = () => draw({ kind, points: [], corner: -1 });
        return (
          <button key={kind} data-testid={`draw-${kind}`} disabled={lacksZone} onClick={begin}>
            <Icon aria-hidden="true" />
            {name}
            {lacksZone && <small>{t("needs a zone")}</small>}
          </button>
        );
      })}
      <DrawParcelArea draw={draw} />
      <TeachStateLink camera={camera} />
    </Menu>
  );
}
