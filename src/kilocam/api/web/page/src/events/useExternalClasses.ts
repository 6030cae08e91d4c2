// The classes that other systems have given their events, for pickers.
import { api } from "../api";
import { useLoad } from "../ui/useLoad";

/** The `usual` classes, and after them those from outside. */
export function useExternalClasses(usual: string[]): string[] {
  const { data } = useLoad(() => api("list_event_classes", {}));
  return [...new Set([...usual, ...(data?.items ?? [])])];
}
