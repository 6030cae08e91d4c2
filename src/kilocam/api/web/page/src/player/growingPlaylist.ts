// The server reads each key frame of a playlist. So after a seek the first picture comes from a
// short playlist, which hls.js takes for a live one; it is longer each time it is loaded again.
import Hls, { HlsConfig, Loader, LoaderCallbacks, LoaderConfiguration, LoaderContext } from "hls.js/light";

const PARTS_MS = [12_000, 240_000]; // how far the playlists before the whole one reach
const LEAST_MS = 6000; // a part must play this long, as the next one is loaded some seconds later
const SETTLED_MS = 100_000; // younger segments may still change
const LINK = /(\/[^/\s"]+)((?:\/[^/\s"]+){3})(?="|$)/gm; // its signature, and what it is for

type PlaylistLoader = HlsConfig["pLoader"];

/** A loader for the playlist from the moment `at` to `until`; `url` gives it up to a time. */
export function growingPlaylist(url: (to: number) => string, at: number, until: number): PlaylistLoader {
  const ends = PARTS_MS.map((ms) => at + ms).filter((end) => end < Math.min(until, Date.now() - SETTLED_MS));
  const signatures = new Map<string, string>();
  // hls.js refuses a playlist whose earlier links have changed.
  const withFirstLinks = (text: string) =>
    text.replace(LINK, (_, signature: string, name: string) => {
      if (!signatures.has(name)) signatures.set(name, signature);
      return signatures.get(name) + name;
    });

  class GrowingPlaylistLoader implements Loader<LoaderContext> {
    context: LoaderContext | null = null;
    private request: Loader<LoaderContext>;

    constructor(private readonly settings: HlsConfig) {
      this.request = new Hls.DefaultConfig.loader(settings);
    }

    get stats() {
      return this.request.stats;
    }

    load(context: LoaderContext, config: LoaderConfiguration, report: LoaderCallbacks<LoaderContext>): void {
      this.context = context;
      const end = ends.shift();
      const loadLonger = () => {
        this.request = new Hls.DefaultConfig.loader(this.settings);
        this.load(context, config, report);
      };
      this.request.load({ ...context, url: url(end ?? until) }, config, {
        onSuccess: (response, stats, _, details) => {
          const text = withFirstLinks(String(response.data));
          if (end !== undefined && endOf(text) < at + LEAST_MS) return loadLonger();
          const data = end === undefined ? text : unfinished(text);
          report.onSuccess({ ...response, url: context.url, data }, stats, context, details);
        },
        onError: (error, _, details, stats) =>
          end !== undefined && error.code === 404 ? loadLonger() : report.onError(error, context, details, stats),
        onTimeout: (stats, _, details) => report.onTimeout(stats, context, details),
      });
    }

    abort(): void {
      this.request.abort();
    }

    destroy(): void {
      this.request.destroy();
    }
  }
  return GrowingPlaylistLoader as unknown as PlaylistLoader; // it loads playlists only
}

const unfinished = (text: string): string => text.replace("#EXT-X-ENDLIST\n", "").replace("TYPE:VOD", "TYPE:EVENT");

/** The wall time at which a playlist ends. */
function endOf(text: string): number {
  const [, start, seconds] = [...text.matchAll(/DATE-TIME:(.+)\n#EXTINF:([\d.]+)/g)].pop() ?? [];
  return start ? Date.parse(start) + 1000 * Number(seconds) : 0;
}
