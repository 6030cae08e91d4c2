// The rules of a camera below its picture: their list, or the form of one of them.
import { useLayoutEffect, useRef } from "preact/hooks";
import { PencilRuler } from "lucide-preact";
import { api } from "../api";
import { DraftForm } from "./DraftForm";
import { KINDS, Kind, isParcelArea } from "./kinds";
import { DrawParcelArea, ParcelModel } from "./ParcelArea";
import { TeachStateLink } from "../states/CameraStates";
import { closeDialog, openDialog } from "../ui/Dialog";
import { Menu, MenuItem } from "../ui/Menu";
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

export const AddRuleMenu = (given: Rules & { camera: string }) => (
  <Menu icon={PencilRuler} label={t("Add a rule")} showLabel>
    <RuleKinds {...given} />
  </Menu>
);

/** For a menu, which cannot hold another. */
export function AddRuleItem(given: Rules & { camera: string }) {
  const kinds = (
    <div class="choice-list" onClick={({ target }) => (target as Element).closest("button") && closeDialog()}>
      <RuleKinds {...given} />
    </div>
  );
  return <MenuItem icon={PencilRuler} label={t("Add a rule")} onClick={() => openDialog(t("Add a rule"), kinds)} />;
}

function RuleKinds({ rules, draw, camera }: Rules & { camera: string }) {
  const has = (kind: Kind) => rules.some((rule) => rule.kind === kind);
  const kinds = (Object.keys(KINDS) as Kind[]).filter((kind) => kind !== "blur" || !has(kind));
  return (
    <>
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
    </>
  );
}
