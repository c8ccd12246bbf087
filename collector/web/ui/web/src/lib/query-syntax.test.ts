import { expect, test } from 'vitest';
import {
  and,
  condition,
  fieldName,
  named,
  ofPattern,
  phrase,
  pipes,
  placeAt,
  servicesIn,
  tokens,
  valueText,
  withField,
} from './query-syntax';

const coloured = (text: string) =>
  tokens(text)
    .map(({ start, end, kind }) => `${kind[0]}:${text.slice(start, end)}`)
    .join(' ');

test('fields, operators and texts of a query are distinguished', () => {
  expect(coloured('service in (gateway, checkout) NOT /healthz')).toBe(
    'f:service o:in o:( t:gateway, t:checkout o:) o:NOT t:/healthz',
  );
  expect(coloured('level>=warn "a:b" k8s.pod.name:web-7')).toBe(
    'f:level o:>= t:warn t:"a:b" f:k8s.pod.name o:: t:web-7',
  );
  expect(coloured('code > 5 http://x.y/z std::io')).toBe('f:code o:> t:5 t:http://x.y/z t:std::io');
  expect(coloured('error | stats count() by service')).toContain('t:error o:|');
});

test('every piece of any text lies within it, in order', () => {
  for (const text of [
    '"open',
    "'",
    '|',
    '((',
    'a:"b c',
    '서비스:결제 오류',
    '\\',
    '/a(b/',
    'x='.repeat(50),
    '\u0000:\uffff',
  ]) {
    let at = 0;
    for (const token of tokens(text)) {
      expect(token.start).toBeGreaterThanOrEqual(at);
      expect(token.end).toBeGreaterThan(token.start);
      at = token.end;
    }
    expect(at).toBeLessThanOrEqual(text.length);
  }
});

test('what is being written is a name or a value of its field', () => {
  expect(placeAt('level:er', 8)).toEqual({ of: 'value', field: 'level', from: 6, typed: 'er' });
  expect(placeAt('service in (a, b', 16)).toEqual({ of: 'value', field: 'service', from: 15, typed: 'b' });
  expect(placeAt('"my key"="a b', 13)).toEqual({ of: 'value', field: 'my key', from: 9, typed: '"a b' });
  expect(placeAt('timeout ser', 11)).toEqual({ of: 'name', from: 8, typed: 'ser' });
  expect(placeAt('NOT (lev', 8)).toEqual({ of: 'name', from: 5, typed: 'lev' });
});

test('a condition is added so that it holds for all of the query', () => {
  expect(and('', 'a=1')).toBe('a=1');
  expect(and('x', 'a=1')).toBe('x a=1');
  expect(and('x OR y', 'a=1')).toBe('(x OR y) a=1');
  expect(and('(x OR y) z', 'a=1')).toBe('(x OR y) z a=1');
  expect(and('x a=1 y', 'a=1')).toBe('x a=1 y');
  expect(and('x | stats count()', 'a=1')).toBe('x a=1 | stats count()');
});

test('names and values are quoted where they would be read as something else', () => {
  expect(fieldName('http.route')).toBe('http.route');
  expect(fieldName('level')).toBe('"level"');
  expect(fieldName('my key')).toBe('"my key"');
  expect(valueText('a "b"')).toBe('"a \\"b\\""');
  expect(valueText('C:\\')).toBe('"C:\\\\"');
  expect(valueText('OR')).toBe('"OR"');
  expect(valueText(502)).toBe('502');
  expect(condition('user', null)).toBe('NOT user:*');
  expect(condition('user', 'bob', false)).toBe('user!=bob');
  expect(phrase('disk full')).toBe('"disk full"');
  expect(named('a "b c" d')).toEqual(['a', '"b c"', 'd']);
});

test('a pattern becomes a query for its fixed words', () => {
  expect(ofPattern('no answer from <_>:<_> in <_> ms, attempt <_> of <_>')).toBe(
    'body:"no answer from" body:"in" body:"ms, attempt" body:"of"',
  );
  expect(ofPattern('a'.repeat(200_000))).toBe(`body:"${'a'.repeat(500)}"*`);
  expect(ofPattern('took <_> on node-<_>')).toBe('body:"took" body:"on node-"*');
  expect(ofPattern('<_>')).toBe('body:*');
});

test('pipes are found where they begin', () => {
  expect(pipes('error | stats count()')).toEqual({ query: 'error', pipes: '| stats count()' });
  expect(pipes('"a | b" c||d')).toEqual({ query: '"a | b" c||d', pipes: '' });
});

test('a field that was written wrongly is exchanged wherever it stands as a field', () => {
  expect(withField('serivce:a serivce OR (serivce=b)', 'serivce', 'service')).toBe('service:a serivce OR (service=b)');
});

test('the services of a query are known when it matches no others', () => {
  const want: [string, string[]][] = [
    ['service:greeter', ['greeter']],
    ['timeout service="my shop" | stats count()', ['my shop']],
    ['service.name=a level:error', ['a']],
    ['service in (a, "b c")', ['a', 'b c']],
    ['service:(a OR b) x', ['a', 'b']],
    ['NOT service:a', []],
    ['-service:a', []],
    ['service!=a', []],
    ['service:a OR timeout', []],
    ['(service:a OR timeout) x', []],
    ['"service:a"', []],
    ['', []],
  ];
  for (const [query, services] of want) expect(servicesIn(query), query).toEqual(services);
});
