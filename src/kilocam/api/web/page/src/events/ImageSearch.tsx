// A picture that is searched by: chosen, dropped or pasted.
import { ImageUp } from "lucide-preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { ApiError } from "../api";
import { t } from "../i18n";

const LONGEST = 1280; // pixels of a side: an object is compared by far fewer

/** Upright and small, so that it is sent quickly, and without the place where it was taken. */
export async function prepareUpload(file: Blob): Promise<Blob> {
  const picture = await createImageBitmap(file).catch(() => {
    throw new ApiError(422, t("This file is no picture that the browser can read."));
  });
  const scale = Math.min(1, LONGEST / Math.max(picture.width, picture.height));
  const side = (length: number) => Math.max(1, Math.round(length * scale));
  const canvas = new OffscreenCanvas(side(picture.width), side(picture.height));
  const drawn = canvas.getContext("2d")!;
  drawn.imageSmoothingQuality = "high";
  drawn.drawImage(picture, 0, 0, canvas.width, canvas.height);
  picture.close();
  return canvas.convertToBlob({ type: "image/jpeg", quality: 0.92 });
}

/** What comes with text is text. */
export const hasFiles = (data: DataTransfer | null): data is DataTransfer =>
  !!data?.types.includes("Files") && !["text/plain", "text/uri-list"].some((kind) => data.types.includes(kind));

/** Files that are dropped or pasted anywhere. `VideoDrop` takes dropped videos before. */
function useDroppedFiles(take: (file: File) => void) {
  useEffect(() => {
    const offered = (event: Event, data: DataTransfer | null) => {
      if (!hasFiles(data)) return;
      event.preventDefault();
      const [file] = data.files;
      if (file) take(file);
    };
    const dragged = (event: DragEvent) => offered(event, event.dataTransfer);
    const pasted = (event: ClipboardEvent) => offered(event, event.clipboardData);
    addEventListener("dragover", dragged); // it brings no files yet, but has to be welcomed
    addEventListener("drop", dragged);
    addEventListener("paste", pasted);
    return () => {
      removeEventListener("dragover", dragged);
      removeEventListener("drop", dragged);
      removeEventListener("paste", pasted);
    };
  });
}

export function PictureChooser({ take }: { take: (file: File) => void }) {
  const chooser = useRef<HTMLInputElement>(null);
  useDroppedFiles(take);
  return (
    <>
      <button
        type="button"
        class="icon"
        aria-label={t("Search by a picture")}
        title={t("Search by a picture; best one that a person or a thing fills")}
        onClick={() => chooser.current!.click()}
      >
        <ImageUp aria-hidden="true" />
      </button>
      <input
        ref={chooser}
        type="file"
        accept="image/*"
        hidden
        onChange={({ currentTarget: input }) => {
          const [file] = input.files!;
          if (file) take(file);
          input.value = ""; // the same one may be chosen again
        }}
      />
    </>
  );
}

export function Thumbnail({ picture }: { picture: Blob }) {
  const [url, setUrl] = useState("");
  useEffect(() => {
    const made = URL.createObjectURL(picture);
    setUrl(made);
    return () => URL.revokeObjectURL(made);
  }, [picture]);
  return url ? <img src={url} alt="" /> : null;
}
