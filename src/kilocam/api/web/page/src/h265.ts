// H.265 comes unchanged to browsers that can show it; for the others the server converts it.
// Some browsers claim it and fail at a picture size or profile. After that they ask for H.264.

const MAIN_PROFILE = 'video/mp4; codecs="hvc1.1.6.L153.B0"'; // level 5.1: up to 4K

let wanted: boolean | undefined;

function wantsH265(): boolean {
  const source = window.MediaSource ?? window.ManagedMediaSource;
  return (wanted ??= source?.isTypeSupported(MAIN_PROFILE) ?? false);
}

/** The URL of something that plays, with the codecs of this browser. */
export const withH265 = (url: string): string => (wantsH265() ? `${url}&h265=yes` : url);

/** Ask for H.264 until the page is loaded again. */
export function avoidH265(): void {
  wanted = false;
}

/** Whether a MIME type, or the URL of an init segment, is of H.265. */
export const isH265 = (name = ""): boolean => /[".]hvc1[.-]/.test(name);
