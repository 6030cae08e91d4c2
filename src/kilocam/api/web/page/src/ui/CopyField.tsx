// A text that is shown once, with a button that copies it.
import { useRef, useState } from "preact/hooks";
import { t } from "../i18n";

export function CopyField({ label, value }: { label: string; value: string }) {
  const input = useRef<HTMLInputElement>(null);
  const [copied, setCopied] = useState(false);
  const copy = () => {
    input.current!.select();
    setCopied(document.execCommand("copy")); // `navigator.clipboard` needs https
  };
  return (
    <div class="bar">
      <input ref={input} class="spread" readOnly aria-label={label} value={value} />
      <button class="main" onClick={copy}>
        {copied ? t("Copied") : t("Copy")}
      </button>
    </div>
  );
}
