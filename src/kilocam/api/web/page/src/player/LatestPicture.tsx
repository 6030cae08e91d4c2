// A picture whose address changes faster than pictures come: one is loaded at a time.
import { useEffect, useLayoutEffect, useState } from "preact/hooks";
import { snapshotUrl } from "../api";
import { t } from "../i18n";

const KEY_FRAME = "&key_frame=true";
const REST_MS = 400;

export const previewUrl = (id: string, at: number | null): string =>
  `${snapshotUrl(id, at, 320)}${KEY_FRAME}&stream=auto`;

export function LatestPicture({ url, testId }: { url: string; testId?: string }) {
  const [asked, setAsked] = useState(url);
  const [last, setLast] = useState({ url: "", hasFailed: false });
  useLayoutEffect(() => void (last.url === asked && setAsked(url)), [url, last]);
  // A key frame comes quickly, but may be seconds before its moment. So the exact picture follows.
  const [rested, setRested] = useState("");
  useEffect(() => {
    if (last.url !== url || last.hasFailed || !url.includes("?at=") || !url.includes(KEY_FRAME)) return;
    const timer = setTimeout(() => setRested(url), REST_MS);
    return () => clearTimeout(timer);
  }, [url, last]);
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
      {rested === url && (
        <img src={url.replace(KEY_FRAME, "")} alt="" data-testid="exact-picture" onError={() => setRested("")} />
      )}
      {last.hasFailed && <span>{t("no picture of this moment")}</span>}
    </div>
  );
}
