// The mark and the name.
export function Logo() {
  return (
    <a href="#/" class="brand" aria-label="Kilocam">
      <svg viewBox="0 0 24 24" aria-hidden="true">
        <circle cx="12" cy="12" r="9" />
        <circle cx="12" cy="12" r="3.5" />
      </svg>
      <span>Kilocam</span>
    </a>
  );
}
