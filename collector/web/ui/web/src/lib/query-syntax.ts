// Highlights and completes the text of a query, and adds conditions to it. This file knows only the surface of the search
// language (docs/reference/query-language.md); the server validates queries.
import { isNumber } from '../api/json';

export type Kind = 'field' | 'operator' | 'text';
export interface Token {
  start: number;
  end: number;
  kind: Kind;
}

const NAME = /[\p{L}_@$][\p{L}\p{N}_./@$-]*/uy;
const SIGNS = /(?:!=|==|>=|<=|[:=<>])/y;
const QUOTED = /"(?:\\.|[^"\\])*"?|'(?:\\.|[^'\\])*'?/y;
const REGEX = /\/(?:\\.|[^/\\\n])+\/(?=[\s)]|$)/y;
const WORD = /[^\s()"']+/y;

function match(pattern: RegExp, text: string, at: number): string | null {
  pattern.lastIndex = at;
  return pattern.exec(text)?.[0] ?? null;
}

/** Cuts a query into coloured pieces; white space stands between them. */
export function tokens(text: string): Token[] {
  const found: Token[] = [];
  const push = (start: number, length: number, kind: Kind) => found.push({ start, end: start + length, kind });
  let at = 0;
  while (at < text.length) {
    const sign = text.charAt(at);
    if (/\s/.test(sign)) {
      at += 1;
      continue;
    }
    if ('(),[]{}'.includes(sign) || (sign === '|' && /[\s|]|$/.test(text.charAt(at + 1)))) {
      push(at, 1, 'operator');
      at += 1;
      continue;
    }
    const quoted = match(QUOTED, text, at);
    const name = quoted ?? match(NAME, text, at);
    if (name !== null) {
      const behind = at + name.length;
      const gap = match(/\s*/y, text, behind)?.length ?? 0;
      const compares = match(SIGNS, text, behind) ?? (gap ? match(/(?:!=|==|>=|<=|[=<>])/y, text, behind + gap) : null);
      const isUrl = compares === ':' && /[/:\\]/.test(text.charAt(behind + 1));
      const isIn = match(/\s+in\s*(?=\()/y, text, behind);
      if (compares && !isUrl) {
        push(at, name.length, 'field');
        const start = text.indexOf(compares, behind);
        push(start, compares.length, 'operator');
        at = start + compares.length;
        continue;
      }
      if (isIn) {
        push(at, name.length, 'field');
        push(text.indexOf('in', behind), 2, 'operator');
        at = behind + isIn.length;
        continue;
      }
    }
    const word = quoted ?? match(REGEX, text, at) ?? match(WORD, text, at) ?? sign;
    push(at, word.length, /^(?:AND|OR|NOT|TO|&&|\|\|)$/.test(word) ? 'operator' : 'text');
    at += word.length;
  }
  return found;
}

/** What a person is about to write at a place: a value of a field, or the name of a field or a word. */
export type Place =
  { of: 'name'; from: number; typed: string } | { of: 'value'; field: string; from: number; typed: string };

export function placeAt(text: string, at: number): Place {
  const before = text.slice(0, at);
  const value =
    /(?:^|[\s(!-])("(?:\\.|[^"\\])+"|[\p{L}_@$][\p{L}\p{N}_./@$-]*)\s*(?::|!=|==|=)\s*("[^"]*|[^\s()"]*)$/u.exec(
      before,
    );
  if (value)
    return { of: 'value', field: unquoted(value[1] ?? ''), from: at - (value[2]?.length ?? 0), typed: value[2] ?? '' };
  const listed =
    /(?:^|[\s(!-])("(?:\\.|[^"\\])+"|[\p{L}_@$][\p{L}\p{N}_./@$-]*)\s+in\s*\((?:[^()]*,)?\s*("[^"]*|[^\s(),"]*)$/u.exec(
      before,
    );
  if (listed)
    return {
      of: 'value',
      field: unquoted(listed[1] ?? ''),
      from: at - (listed[2]?.length ?? 0),
      typed: listed[2] ?? '',
    };
  const word = /[^\s()!"-][^\s()"]*$/.exec(before)?.[0] ?? '';
  return { of: 'name', from: at - word.length, typed: word };
}

function unquoted(text: string): string {
  return text.startsWith('"') ? text.slice(1, -1).replace(/\\(["\\])/g, '$1') : text;
}

function quoted(text: string): string {
  return `"${text.replace(/\\(?=["\\]|$)|"/g, '\\$&')}"`;
}

const FIELDS = new Set([
  'body',
  'message',
  'service',
  'level',
  'time',
  'trace_id',
  'span_id',
  'event_name',
  'scope_name',
  'scope_version',
  'severity_number',
  'severity_text',
  'observed_time',
  'flags',
  'dropped_attributes_count',
  'sequence',
  'name',
  'kind',
  'status',
  'status_message',
  'duration',
  'parent_span_id',
]);

/** An attribute's key as a query names it: in quotes where it would be read as something else. */
export function fieldName(key: string): string {
  const isPlain =
    /^[\p{L}_@$](?:[\p{L}\p{N}_./@$-]*[\p{L}\p{N}_])?$/u.test(key) && !FIELDS.has(key) && !key.startsWith('body.');
  return isPlain ? key : quoted(key);
}

/** A field of a structured body, by the keys that lead to it. */
export function bodyField(path: string[]): string {
  const key = path.join('.');
  return `body.${/^[\p{L}_@$](?:[\p{L}\p{N}_./@$-]*[\p{L}\p{N}_])?$/u.test(key) ? key : quoted(key)}`;
}

/** A value behind `=`: in quotes unless it is a plain word or number. */
export function valueText(value: unknown): string {
  if (isNumber(value) || typeof value === 'boolean') return String(value);
  const text = typeof value === 'string' ? value : JSON.stringify(value);
  return /^[\p{L}\p{N}_][\p{L}\p{N}_.-]*$/u.test(text) && !/^(?:AND|OR|NOT|TO)$/.test(text) ? text : quoted(text);
}

/** `field=value`, or the records without the field for a value that is none. */
export function condition(field: string, value: unknown, isWanted = true): string {
  // What senders without a name are shown as.
  if (field === 'service' && value === 'unknown_service') return condition(field, null, isWanted);
  if (value === null || value === undefined) return isWanted ? `NOT ${field}:*` : `${field}:*`;
  return `${field}${isWanted ? '=' : '!='}${valueText(value)}`;
}

/** A phrase to find, as it stands. */
export function phrase(text: string): string {
  const plain = text.replace(/\s+/g, ' ').trim();
  return /^[\p{L}\p{N}]+$/u.test(plain) && !/^(?:AND|OR|NOT|TO)$/.test(plain)
    ? plain
    : `"${plain.replace(/["\\]/g, '\\$&')}"`;
}

/** Whether a text is written as a query. `level:error` is, and so is `"disk full"`; the pasted line `error: disk full` is not. */
export function isQuery(text: string): boolean {
  const found = tokens(text);
  const isCondition = (token: Token, index: number) => {
    const sign = found[index + 1];
    return token.kind === 'field' && sign !== undefined && !/^:(?:\s|$)/.test(text.slice(sign.start));
  };
  return found.some(isCondition) || /^".+"$|\S (?:AND|OR) \S|^NOT \S|\| *(?:stats|top|patterns)\b/.test(text);
}

/** Splits a query into its filter and its pipes. */
export function pipes(text: string): { query: string; pipes: string } {
  const found = tokens(text).find((token) => token.kind === 'operator' && text.slice(token.start, token.end) === '|');
  if (!found) return { query: text.trim(), pipes: '' };
  return { query: text.slice(0, found.start).trim(), pipes: text.slice(found.start).trim() };
}

/** Adds a condition that has to hold as well. One that stands there already is not written twice. */
export function and(input: string, added: string): string {
  const { query, pipes: rest } = pipes(input);
  const has = ` ${query} `.includes(` ${added} `);
  const all = query === '' || query === '*' ? added : has ? query : `${hasOr(query) ? `(${query})` : query} ${added}`;
  return rest ? `${all} ${rest}` : all;
}

/** True where an OR stands outside of parentheses: a condition behind it would bind to its last part only. */
function hasOr(query: string): boolean {
  let depth = 0;
  for (const { start, end, kind } of tokens(query)) {
    const text = query.slice(start, end);
    if (kind !== 'operator') continue;
    if (text === '(') depth += 1;
    else if (text === ')') depth -= 1;
    else if (depth === 0 && (text === 'OR' || text === '||')) return true;
  }
  return false;
}

/** The services that a query is limited to; empty if it also matches other services. */
export function servicesIn(input: string): string[] {
  const { query } = pipes(input);
  if (hasOr(query)) return [];
  const found = tokens(query);
  const textOf = (index: number) => query.slice(found[index]?.start, found[index]?.end);
  let depth = 0;
  for (let at = 0; at < found.length; at += 1) {
    const text = textOf(at);
    if (text === '(') depth += 1;
    else if (text === ')') depth -= 1;
    const isRequested = depth === 0 && found[at]?.kind === 'field' && ['service', 'service.name'].includes(text);
    if (!isRequested || /(?:NOT\s+|[!-])$/.test(query.slice(0, found[at]?.start))) continue;
    const sign = textOf(at + 1);
    if ([':', '=', '=='].includes(sign) && found[at + 2]?.kind === 'text') return [unquoted(textOf(at + 2))];
    if (sign !== 'in' && !([':', '='].includes(sign) && textOf(at + 2) === '(')) continue;
    const end = query.indexOf(')', found[at + 2]?.end);
    const listed = query.slice(found[at + 2]?.end, end < 0 ? undefined : end);
    return named(listed.replace(/,|\bOR\b/g, ' ')).map(unquoted);
  }
  return [];
}

/** Characters of a pattern that a query repeats; more would not fit into an address. */
const PATTERN_MAX = 500;

/** A query that finds the bodies of a pattern: the fixed stretches of its words, one behind the other. */
export function ofPattern(pattern: string): string {
  const start = pattern.slice(0, PATTERN_MAX).replace(/<_?$|[\ud800-\udbff]$/, '');
  const pieces = (pattern.length > PATTERN_MAX ? `${start}<_>` : pattern).split(/(<_>)/);
  let out = '';
  for (const [index, piece] of pieces.entries()) {
    if (index % 2 === 1) continue;
    const fixed = piece.replace(/\s+/g, ' ').trim();
    // Signs alone say nothing.
    if (!/[\p{L}\p{N}]/u.test(fixed)) continue;
    const opens = index > 0 && !/^\s/.test(piece);
    const closes = index < pieces.length - 1 && !/\s$/.test(piece);
    out += `${out ? ' ' : ''}body:${opens ? '*' : ''}${quoteWhole(fixed)}${closes ? '*' : ''}`;
  }
  return out || 'body:*';
}

function quoteWhole(text: string): string {
  return `"${text.replace(/\\(?=["\\]|$)|"/g, '\\$&')}"`;
}

/** The names in a parameter such as `service.version "my key"`. */
export function named(text: string): string[] {
  return text.match(/(?:body\.)?"(?:\\.|[^"\\])*"|\S+/g) ?? [];
}

/** The query with another field in the place of one. */
export function withField(input: string, name: string, other: string): string {
  let out = input;
  for (const { start, end, kind } of tokens(input).toReversed()) {
    if (kind === 'field' && input.slice(start, end) === name) out = out.slice(0, start) + other + out.slice(end);
  }
  return out;
}

/** Selects the spans that count as requests. Work without a parent is one, but a call is not. */
export const IS_REQUEST = '(kind=server OR kind=consumer OR NOT (parent_span_id:* OR kind=client OR kind=producer))';
