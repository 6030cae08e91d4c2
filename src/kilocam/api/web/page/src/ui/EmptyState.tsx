// What a view shows in place of an empty list: why it is empty, and the next step.
import { ComponentChildren } from "preact";
import { LucideIcon } from "lucide-preact";

type Given = { icon: LucideIcon; title: string; children?: ComponentChildren };

export function EmptyState({ icon: Icon, title, children }: Given) {
  return (
    <div class="empty-state">
      <Icon aria-hidden="true" />
      <h2>{title}</h2>
      {children}
    </div>
  );
}
