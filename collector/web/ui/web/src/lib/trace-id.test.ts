import { expect, test } from 'vitest';
import { traceIdIn } from './trace-id';

const ID = '4bf92f3577b34da6a3ce929d0e0e4736';

test('a trace id is known in every form in which people copy it', () => {
  const forms = [
    ID,
    ` ${ID.toUpperCase()} `,
    `"${ID}"`,
    `trace_id:${ID}`,
    `trace_id = ${ID}`,
    `traceId=${ID}`,
    '4bf92f35-77b3-4da6-a3ce-929d0e0e4736',
    `00-${ID}-00f067aa0ba902b7-01`,
    `traceparent: 00-${ID}-00f067aa0ba902b7-01`,
  ];
  for (const form of forms) expect(traceIdIn(form), form).toBe(ID);
  for (const other of ['', 'error', ID.slice(1), `${ID}0`, `level:error ${ID}`, `NOT trace_id:${ID}`])
    expect(traceIdIn(other), other).toBeNull();
});
