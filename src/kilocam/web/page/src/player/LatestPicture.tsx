// A picture whose address changes faster than pictures come: one is loaded at a time.
import { useLayoutEffect, useState } from "preact/hooks";
import { snapshotUrl } from "../api";
import { t } from "../i18n";

export const previewUrl = (id: string, at: number | null): string =>
  `${snapshotUrl(id, at, 320)}&key_frame=true&stream=auto`;

export function LatestPicture({ url, testId }: { url: string; testId?: string }) {
  const [asked, setAsked] = useState(url);
  const [last, setLast] = useState({ url: "", hasFailed: false });
  useLayoutEffect(() => void (last.url === asked && setAsked(url)), [url, last]);
  return (
    <div class="latest-picture">
      <img
        src={asked}
        alt=""
        hidden={last.hasFailed}
        data-testid={testId}
        onLoad={() => setLast({ url: asked, hasFailed: false })}
        onError={() => setLast({ url: asked, hasFailed: true })}
      />
      {last.hasFailed && <span>{t("no picture of this moment")}</span>}
    </div>
  );
}
