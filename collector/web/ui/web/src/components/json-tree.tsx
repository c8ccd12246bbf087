// JSON as a tree that folds. Escapes are shown as the characters they stand for, and long numbers keep their digits.
import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import { isStructure, parseJson } from '../api/json';
import { count } from '../frame/figures';
import { plural, texts } from '../frame/texts';
import { plain } from './message';
import './json-tree.css';

const text = texts({
  en: {
    fields: (count: string) => plural(count, 'field'),
    items: (count: string) => plural(count, 'item'),
    more: (count: string) => `${count} more`,
    whole: 'Show all',
  },
  ko: {
    fields: (count: string) => `필드 ${count}개`,
    items: (count: string) => `항목 ${count}개`,
    more: (count: string) => `${count}개 더`,
    whole: '전체 보기',
  },
});

/** The server finds no fields in a longer text either. */
const TEXT_MAX = 256 * 1024;
/** Lines that are open at first, entries that are shown at a time, and characters of a value. */
const [OPEN_LINES, PAGE, VALUE_SHOWN] = [40, 50, 400];

/** The object or list that a value is, or that a text spells; undefined for all else, and for empty ones. */
export function structureOf(value: unknown): object | undefined {
  let found = value;
  if (typeof value === 'string' && value.length <= TEXT_MAX && /^\s*[{[]/.test(value)) {
    try {
      found = parseJson(value);
    } catch {
      return undefined;
    }
  }
  return isStructure(found) && Object.keys(found).length > 0 ? found : undefined;
}

/** The value at a path of keys with dots between them. A key may hold dots itself, and a list yields the values of its items. */
export function valueAt(value: unknown, path: string, depth = 0): unknown {
  if (!isStructure(value) || depth > 64) return undefined;
  if (Array.isArray(value)) {
    const found = value.map((item) => valueAt(item, path, depth + 1)).filter((one) => one !== undefined);
    return found.length > 1 ? found : found[0];
  }
  const keys = Object.keys(value)
    .filter((key) => key === path || path.startsWith(`${key}.`))
    .sort((a, b) => b.length - a.length);
  const within = (key: string) => (value as Record<string, unknown>)[key];
  return keys
    .map((key) => (key === path ? within(key) : valueAt(within(key), path.slice(key.length + 1), depth + 1)))
    .find((one) => one !== undefined);
}

interface Branch {
  value: object;
  /** The keys that lead here; places in lists are left out, as in a query. */
  path?: string[];
  /** How many lines may be open below. */
  lines?: number;
  /** What can be done with a plain value. */
  actions?: ((path: string[], value: unknown) => ComponentChildren) | undefined;
}

export function JsonTree({ value, path = [], lines = OPEN_LINES, actions }: Branch) {
  const [shown, setShown] = useState(PAGE);
  const entries = Object.entries(value);
  const isBranch = (one: unknown): one is object => isStructure(one) && Object.keys(one).length > 0;
  const each = Math.floor((lines - entries.length) / Math.max(1, entries.filter(([, one]) => isBranch(one)).length));
  return (
    <ul class="json">
      {entries.slice(0, shown).map(([key, one]) => {
        const to = Array.isArray(value) ? path : [...path, key];
        return isBranch(one) ? (
          <Fold key={key} name={key} value={one} path={to} lines={each} actions={actions} />
        ) : (
          <Leaf key={key} name={key} value={one}>
            {one !== null && !isStructure(one) && actions?.(to, one)}
          </Leaf>
        );
      })}
      {entries.length > shown && (
        <li>
          <button type="button" class="act" onClick={() => setShown(shown * 4)}>
            {text().more(count(entries.length - shown))}
          </button>
        </li>
      )}
    </ul>
  );
}

function Fold({ name, ...branch }: Branch & { name: string; lines: number }) {
  const size = Object.keys(branch.value).length;
  const [isOpen, setOpen] = useState(size <= branch.lines);
  return (
    <li>
      <button type="button" aria-expanded={isOpen} onClick={() => setOpen(!isOpen)}>
        {name.slice(0, VALUE_SHOWN)}{' '}
        <small>{(Array.isArray(branch.value) ? text().items : text().fields)(count(size))}</small>
      </button>
      {isOpen && <JsonTree {...branch} />}
    </li>
  );
}

function Leaf({ name, value, children }: { name: string; value: unknown; children: ComponentChildren }) {
  const [isWhole, setWhole] = useState(false);
  const written = typeof value === 'string' && value !== '' ? plain(value) : JSON.stringify(value);
  const isCut = !isWhole && written.length > VALUE_SHOWN;
  return (
    <li class="leaf">
      <span>{name.slice(0, VALUE_SHOWN)}</span>
      <span>
        <var>{isCut ? `${written.slice(0, VALUE_SHOWN)}… ` : written}</var>
        {isCut && (
          <button type="button" class="act" onClick={() => setWhole(true)}>
            {text().whole}
          </button>
        )}
        {children}
      </span>
    </li>
  );
}
