// A button or link that shows an icon. Its label is its tooltip and its name for screen readers.
import { LucideIcon } from "lucide-preact";

type Given = {
  icon: LucideIcon;
  label: string;
  onClick?: (event: MouseEvent) => void;
  href?: string;
  download?: string | boolean;
  pressed?: boolean;
  disabled?: boolean;
  showLabel?: boolean;
  class?: string;
  "data-testid"?: string;
};

export function IconButton({ icon: Icon, label, href, download, pressed, disabled, showLabel, ...rest }: Given) {
  const common = {
    ...rest,
    ...(showLabel ? {} : { "aria-label": label, title: label }),
    class: `button ${showLabel ? "with-icon" : "icon"} ${rest.class ?? ""}`,
    children: [<Icon aria-hidden="true" />, showLabel && <span>{label}</span>],
  };
  return href && !disabled ? (
    <a {...common} href={href} download={download === true ? "" : download} />
  ) : (
    <button {...common} type="button" aria-pressed={pressed} disabled={disabled} />
  );
}
