import { expect, test } from 'vitest';
import { events } from './tail';

const stream = 'id: 7\ndata: {"body":"a"}\n\n: still here\nid: 9\n\nevent: missed\ndata: {"records":3}\n\n';

test('events are read whole, wherever the network cuts them', () => {
  const whole = events(stream).events;
  expect(whole.map((event) => [event.name, event.id, event.data])).toEqual([
    ['message', '7', '{"body":"a"}'],
    ['message', '9', ''],
    ['missed', '', '{"records":3}'],
  ]);
  for (let cut = 0; cut <= stream.length; cut += 1) {
    const first = events(stream.slice(0, cut));
    const second = events(first.rest + stream.slice(cut));
    expect([...first.events, ...second.events]).toEqual(whole);
  }
});

test('a record with a line separator in its text is not dropped', () => {
  expect(events('data: {"body":"a\u2028b"}\n\n').events[0]?.data).toBe('{"body":"a\u2028b"}');
});
