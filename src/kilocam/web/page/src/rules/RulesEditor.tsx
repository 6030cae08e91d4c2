// The rules of a camera below its picture: their list, or the form of one of them.
import { useLayoutEffect, useRef } from "preact/hooks";
import { Plus } from "lucide-preact";
import { DraftForm } from "./DraftForm";
import { KINDS, Kind } from "./kinds";
import { Menu } from "../ui/Menu";
import { RuleRow } from "./RuleRow";
import { Rules } from "./useRules";
import { operates, useShared } from "../session";
import { t } from "../i18n";
import "./rules.css";


export function RulesEditor(given: Rules & { camera: string }) {
  const { camera, rules, draft, isLoaded } = given;
  const mayChange = operates(useShared().session, camera);
  const panel = useRef<HTMLElement>(null);
  const hadDraft = useRef(false);
  useLayoutEffect(() => {
    if (hadDraft.current) panel.current?.querySelector("button")?.focus(); // the form had the focus
    hadDraft.current = !!draft;
  }, [!draft]);
  if (!mayChange && !rules.length) return null;
  return (
    <section ref={panel} class="rules-panel" data-testid="rules">
      {draft ? (
        <DraftForm {...given} draft={draft} />
      ) : (
        <>
          <div class="bar">
            <h2 class="spread">{t("Rules")}</h2>
            {mayChange && isLoaded && <AddMenu {...given} />}
          </div>
          {isLoaded && !rules.length && (
            <small>{t("Count who enters a zone or crosses a line, or hide a part of the picture.")}</small>
          )}
          <ul class="rule-list">
            {rules.map((rule) => (
              <RuleRow key={rule.name} {...given} rule={rule} />
            ))}
          </ul>
        </>
      )}
    </section>
  );
}

function AddMenu({ rules, draw }: Rules) {
  const has = (kind: Kind) => rules.some((rule) => rule.kind === kind);
  const kinds = (Object.keys(KINDS) as Kind[]).filter((kind) => kind !== "blur" || !has(kind));
  return (
    <Menu icon={Plus} label={t("Add a rule")} showLabel>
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
    </Menu>
  );
}
