// A message with its fixed words pale and what varies dark: words with digits, as the server's patterns see them.
import { memo } from '../lib/memo';

/** Words of scripts that are runs of letters; Han, Kana and Hangul stand alone. */
const WORD = /(?:(?![\p{sc=Han}\p{sc=Hiragana}\p{sc=Katakana}\p{sc=Hangul}])[\p{L}\p{M}\p{N}]|\p{N})+/gu;
const DIGIT = /\p{N}/u;
const JOINT = /[.,:_/-]/;
/** Letters between words with digits, as in `10.example-3`. */
const BETWEEN = /\p{L}+(?=[.:_-]\p{N})/uy;
/** How far what varies is marked. A record of a mebibyte would else have more elements than a browser can lay out. */
const MARKED_MAX = 20_000;
/** What a list shows of a text; the rest is in the opened record. */
const LINE_MAX = 1000;
const VISIBLE = /[^\s\p{Cc}\p{Default_Ignorable_Code_Point}]/u;
/** Invisible characters of a name that are spelled out. */
const SPELLED_MAX = 4;

/** Colours of terminals say nothing here. In a pattern their digits may vary, and stand as a placeholder or an ellipsis. */
export function plain(text: string): string {
  return text.replace(/\u001b\[(?:[\d;]|<_>|…)*[A-Za-z]?/g, '');
}

/** Quotes a name that has no visible character, and spells out its start, so that a link with it can be seen and read aloud. */
export function legible(name: string): string {
  if (name === '' || VISIBLE.test(name)) return name;
  const spelled = [...name.slice(0, SPELLED_MAX)]
    .map((sign) => (sign === ' ' ? '␣' : `\\u{${sign.codePointAt(0)?.toString(16)}}`))
    .join('');
  return `"${spelled}${name.length > SPELLED_MAX ? '…' : ''}"`;
}

/** Any body as one line of text. */
export function bodyText(body: unknown): string {
  if (typeof body === 'string') return plain(body);
  return body === null || body === undefined ? '' : JSON.stringify(body);
}

export interface Piece {
  text: string;
  varies: boolean;
}

/** Takes time in proportion to the text, whatever stands in it: each word is looked at once, or twice behind a joint. */
export function pieces(text: string): Piece[] {
  const out: Piece[] = [];
  const marked = text.slice(0, MARKED_MAX);
  let at = 0;
  for (const { 0: word, index } of marked.matchAll(WORD)) {
    if (index < at || !DIGIT.test(word)) continue;
    const end = joined(marked, index + word.length);
    if (index > at) out.push({ text: text.slice(at, index), varies: false });
    out.push({ text: text.slice(index, end), varies: true });
    at = end;
  }
  if (at < text.length) out.push({ text: text.slice(at), varies: false });
  return out;
}

/** Where the words end that are joined to one with a digit, and vary with it: `10:15:07`, `a1-b2`. */
function joined(text: string, end: number): number {
  const word = new RegExp(WORD, 'uy');
  while (JOINT.test(text.charAt(end))) {
    word.lastIndex = end + 1;
    BETWEEN.lastIndex = end + 1;
    const next = word.exec(text)?.[0];
    const found = next && DIGIT.test(next) ? next : BETWEEN.exec(text)?.[0];
    if (!found) break;
    end += 1 + found.length;
  }
  return end;
}

export const Message = memo(function Message({ body, isWhole = false }: { body: unknown; isWhole?: boolean }) {
  const whole = bodyText(body);
  const text = isWhole
    ? whole
    : whole.slice(0, LINE_MAX).replace(/\s*\n\s*/g, ' ') + (whole.length > LINE_MAX ? ' …' : '');
  return <>{pieces(text).map((piece, index) => (piece.varies ? <var key={index}>{piece.text}</var> : piece.text))}</>;
});
