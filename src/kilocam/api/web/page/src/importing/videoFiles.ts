// The files that somebody has chosen or dropped, with their paths inside of folders.

/** The path can tell the server camera and time. */
export type VideoFile = { path: string; file: File };

const VIDEO_NAME = /^[^.].*\.(mp4|m4v|mov|mkv|webm|avi|m?ts|m2ts|dav|3gp|h?26[45]|hevc|mpe?g|vob|mod|asf|wmv|flv)$/i;

/** A folder also has pictures and lists. The server judges each file that was chosen by itself. */
export const isWanted = ({ path, file }: VideoFile): boolean => !path.includes("/") || VIDEO_NAME.test(file.name);

export const chosenFiles = (files: Iterable<File>): VideoFile[] =>
  [...files].map((file) => ({ path: file.webkitRelativePath || file.name, file }));

async function readEntry(entry: FileSystemEntry): Promise<VideoFile[]> {
  if (entry.isFile) {
    const file = await new Promise<File>((done, fail) => (entry as FileSystemFileEntry).file(done, fail));
    return [{ path: entry.fullPath.slice(1), file }];
  }
  const reader = (entry as FileSystemDirectoryEntry).createReader();
  const found: VideoFile[][] = [];
  for (;;) {
    // Chromium gives 100 entries at a time.
    const entries = await new Promise<FileSystemEntry[]>((done, fail) => reader.readEntries(done, fail));
    if (!entries.length) return found.flat();
    for (const each of entries) found.push(await readEntry(each));
  }
}

/** Call it during the event; afterwards the browser empties `data`. */
export async function droppedFiles(data: DataTransfer): Promise<VideoFile[]> {
  const reading = [...data.items].map((item) => {
    const [entry, file] = [item.webkitGetAsEntry(), item.getAsFile()];
    return entry?.isDirectory ? readEntry(entry) : chosenFiles(file ? [file] : []);
  });
  return (await Promise.all(reading)).flat();
}

/** A name for a new camera: that of the folder or the file, without its date. */
export const suggestName = (path: string): string =>
  path
    .split("/")[0]!
    .replace(/\.\w+$/, "")
    .replace(/(\d\d[-.]\d\d[-.])?\d{4}[\d_.:TZ -]*/g, " ")
    .replace(/[\s_-]+/g, " ")
    .trim()
    .slice(0, 40);
