// The search in one trace. Any text is looked for in the spans as it stands; conditions such as `duration>500ms` go to the server too.
import { useMemo } from 'preact/hooks';
import { getJson, UNLIMITED, type ApiError } from '../../api/client';
import { useLoad } from '../../frame/load';
import { zone } from '../../frame/time';
import { and, pipes, tokens } from '../../lib/query-syntax';
import type { Trace } from '../../lib/spans';
import { matches, type Node, type Tree } from '../../lib/tree';
import { rangeOf, sentIdOf } from './logs';

/** The most rows that the server gives, which is more than the spans that it gives of a trace. */
const ROWS_MAX = 10_000;

export interface FoundSpans {
  nodes: Node[];
  isLoading: boolean;
  /** Why the server could not search, unless the text itself was found. */
  error: ApiError | undefined;
  again: () => void;
}

async function matchingIds(id: string, trace: Trace, wanted: string, signal: AbortSignal): Promise<Set<unknown>> {
  const q = `${and(pipes(wanted).query, `trace_id:${id}`)} | stats count() by span_id`;
  const params = { q, ...rangeOf(trace), tz: zone(), limit: ROWS_MAX };
  // A trace has its spans of all environments.
  const { rows } = (await getJson('/api/v1/spans/query', params, signal, UNLIMITED)) as { rows: unknown[][] };
  return new Set(rows.map(([spanId]) => spanId));
}

export function useFoundSpans(id: string, trace: Trace | undefined, tree: Tree | null, wanted: string): FoundSpans {
  const hasConditions = tokens(wanted).some(({ kind }) => kind !== 'text');
  const key = tree && hasConditions ? JSON.stringify([id, tree.nodes.length, wanted, zone()]) : null;
  const loaded = useLoad(key, async (signal) => trace && (await matchingIds(id, trace, wanted, signal)));
  const ids = loaded.of === key ? loaded.value : undefined;
  const nodes = useMemo(
    () => (wanted && tree ? tree.nodes.filter((node) => ids?.has(sentIdOf(node.span)) || matches(node, wanted)) : []),
    [tree, wanted, ids],
  );
  const error = nodes.length === 0 && !loaded.isLoading ? loaded.error : undefined;
  return { nodes, isLoading: loaded.isLoading, error, again: loaded.again };
}
