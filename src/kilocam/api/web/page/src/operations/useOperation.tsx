// `runOperation` with a progress bar, which is null while nothing runs.
import { useState } from "preact/hooks";
import { runOperation } from "./runOperation";

export function useOperation(label: string) {
  const [progress, setProgress] = useState<number>();
  const run: typeof runOperation = (name, given) => {
    setProgress(0);
    return runOperation(name, given, setProgress).finally(() => setProgress(undefined));
  };
  // Without a value, the bar shows work of unknown length.
  const bar = <progress key={!progress} aria-label={label} {...(!!progress && { value: progress })} />;
  return { run, bar: progress === undefined ? null : bar };
}
