// The positions that a camera has stored: go to one, save the present one, remove one.
import { BookmarkPlus, House, Trash2 } from "lucide-preact";
import { api } from "../api";
import { ControlsOut, PresetOut } from "../operations";
import { announce, openDialog } from "../ui/Dialog";
import { Field, Form, Trouble } from "../ui/Form";
import { IconButton } from "../ui/IconButton";
import { useLoad } from "../ui/useLoad";
import { t } from "../i18n";

type Props = { id: string; controls: ControlsOut; onTrouble: (text: string) => void };

export function Presets({ id, controls, onTrouble }: Props) {
  const { data, trouble, reload } = useLoad(
    async () => (controls.presets ? (await api("list_presets", { id })).items : []),
    [id, controls],
  );
  const presets = data ?? [];
  const go = (command: Promise<unknown>) => {
    onTrouble("");
    command.catch((error: Error) => onTrouble(error.message));
  };
  return (
    <div class="bar presets" role="group" aria-label={t("Presets")}>
      {controls.home && (
        <IconButton icon={House} label={t("Home position")} onClick={() => go(api("go_home", { id }))} />
      )}
      {presets.map(({ preset, name }) => (
        <button key={preset} class="chip" onClick={() => go(api("go_to_preset", { id, preset }))}>
          {name}
        </button>
      ))}
      {controls.presets && (
        <IconButton icon={BookmarkPlus} label={t("Save position…")} onClick={() => savePreset(id, reload)} />
      )}
      {presets.length > 0 && (
        <IconButton
          icon={Trash2}
          label={t("Remove preset…")}
          onClick={() => removePreset(id, presets, reload)}
        />
      )}
      <Trouble text={trouble} />
    </div>
  );
}

const savePreset = (id: string, reload: () => void) =>
  openDialog(
    t("Save position…"),
    <Form
      submit={t("Save")}
      onSubmit={async ({ text }) => {
        const { name } = await api("save_preset", { id, name: text("name") });
        announce(t("Preset {0} is saved", name));
        reload();
      }}
    >
      <Field name="name" label={t("Name")} hint={t("A preset of the same name is replaced.")} required />
    </Form>,
  );

const removePreset = (id: string, presets: PresetOut[], reload: () => void) =>
  openDialog(
    t("Remove preset…"),
    <Form
      submit={t("Remove")}
      onSubmit={async ({ text }) => {
        const { name } = await api("remove_preset", { id, preset: text("preset") });
        announce(t("Preset {0} is removed", name));
        reload();
      }}
    >
      <Field name="preset" label={t("Preset")} options={presets.map(({ preset, name }) => [preset, name])} />
    </Form>,
  );
