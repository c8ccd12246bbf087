// Reads the live tail: server-sent events by `fetch`, since only that can name a tenant in a header. A stream that breaks off is
// opened again behind the last record that came, so that nothing is lost and nothing comes twice.
import { address, open, type Record_ } from '../../api/client';
import { parseJson } from '../../api/json';
import { noteMissing } from '../../api/missing';
import { refresh } from '../../frame/session';

export type TailEvent =
  | { kind: 'record'; record: Record_ }
  /** Records that are left out; null when they were not counted. */
  | { kind: 'missed'; records: number | null }
  /** Whether records of another collector may be late or lost. */
  | { kind: 'missing'; isLacking: boolean }
  | { kind: 'state'; state: 'following' | 'reconnecting' | 'ended' };

interface Event_ {
  name: string;
  id: string;
  data: string;
}

/** Takes the whole events out of a text; what is left has not ended yet. */
export function events(text: string): { events: Event_[]; rest: string } {
  const blocks = text.split('\n\n');
  const rest = blocks.pop() ?? '';
  return {
    rest,
    events: blocks.map((block) => {
      const event: Event_ = { name: 'message', id: '', data: '' };
      for (const line of block.split('\n')) {
        const [, field, value = ''] = /^(event|id|data): ?(.*)$/s.exec(line) ?? [];
        if (field === 'event') event.name = value;
        else if (field === 'id') event.id = value;
        else if (field === 'data') event.data += (event.data ? '\n' : '') + value;
      }
      return event;
    }),
  };
}

const WAIT_MS = [500, 1000, 2000, 5000];

/** The server sends something every ten seconds, so a connection that is silent for longer is dead, even if nothing says so. */
const SILENCE_MAX_MS = 25_000;

/** What a stream follows, and from where: `after` is `newest_sequence` of a search, or `start`. */
export interface Followed {
  q: string;
  tz: string;
  after: string;
}

/** Follows until `signal` ends it. */
export async function tail(
  { q, tz, after }: Followed,
  emit: (events: TailEvent[]) => void,
  signal: AbortSignal,
): Promise<void> {
  let last = after;
  let failures = 0;
  while (!signal.aborted) {
    const connection = new AbortController();
    let silence = setTimeout(() => connection.abort(), SILENCE_MAX_MS);
    try {
      const response = await open(address('/api/v1/logs/tail', { q, tz, after: last }), {
        signal: AbortSignal.any([signal, connection.signal]),
        headers: { accept: 'text/event-stream' },
      });
      // A new stream names the missing collectors again.
      emit([
        { kind: 'state', state: 'following' },
        { kind: 'missing', isLacking: false },
      ]);
      const reader = response.body?.pipeThrough(new TextDecoderStream()).getReader();
      let text = '';
      for (;;) {
        const { done, value } = (await reader?.read()) ?? { done: true, value: undefined };
        if (done) break;
        failures = 0;
        clearTimeout(silence);
        silence = setTimeout(() => connection.abort(), SILENCE_MAX_MS);
        const found = events(text + value);
        text = found.rest;
        const batch: TailEvent[] = [];
        for (const event of found.events) {
          if (event.id) last = event.id;
          if (event.name === 'message' && event.data)
            batch.push({ kind: 'record', record: parseJson(event.data) as Record_ });
          if (event.name === 'missed')
            batch.push({ kind: 'missed', records: (parseJson(event.data) as { records: number | null }).records });
          if (event.name === 'missing') {
            const data = parseJson(event.data) as { missing: unknown[] };
            noteMissing(data);
            batch.push({ kind: 'missing', isLacking: data.missing.length > 0 });
          }
          if (event.name === 'end' && event.data.includes('revoked')) {
            emit([...batch, { kind: 'state', state: 'ended' }]);
            void refresh();
            return;
          }
        }
        if (batch.length) emit(batch);
      }
    } catch {
      if (signal.aborted) return;
    } finally {
      clearTimeout(silence);
    }
    emit([{ kind: 'state', state: 'reconnecting' }]);
    const wait = WAIT_MS[Math.min(failures, WAIT_MS.length - 1)] ?? 5000;
    failures += 1;
    await new Promise((resolve) => setTimeout(resolve, wait));
  }
}
