// Interprets the server's responses about ingestion rules: errors in a file of rules, and what a draft does to a record.
import type { Schemas } from '../../api/client';
import { worded, type Wording } from '../../api/wording';

/** Longest encoded draft in the address. Reverse proxies commonly refuse a request line of more than 8 KiB. */
const ADDRESS_DRAFT_LENGTH_MAX = 6000;

/** Both are counted from 1, and the column in characters. */
export interface Position {
  line: number;
  column: number;
}

export interface RuleError {
  /** Null for an error of the whole file. */
  position: Position | null;
  message: string;
}

/** Lists the errors of a file in the user's language, each with its position apart. */
export function listErrors(errors: Wording | string): RuleError[] {
  if (typeof errors === 'string') return [{ position: null, message: errors }];
  if (errors.items) return errors.items.flatMap(listErrors);
  const text = worded(errors);
  if (errors.code !== 'file.at_position') return [{ position: null, message: text }];
  const position = { line: Number(errors.arguments.line), column: Number(errors.arguments.column) };
  return [{ position, message: text.slice(text.indexOf(': ') + 2) }];
}

/** Converts a position to an index into the text. A position beyond the end of its line, or of the text, gives that end. */
export function indexAt(text: string, { line, column }: Position): number {
  const lines = text.split('\n');
  const ownLine = lines[line - 1];
  if (ownLine === undefined) return text.length;
  const lineStart = lines.slice(0, line - 1).reduce((length, earlier) => length + earlier.length + 1, 0);
  const charactersBefore = [...ownLine].slice(0, Math.max(0, column - 1));
  return lineStart + charactersBefore.join('').length;
}

export function fitsInAddress(draft: string): boolean {
  return new URLSearchParams({ draft }).toString().length <= ADDRESS_DRAFT_LENGTH_MAX;
}

/** Splits a problem of an example into the rule and the reason. The name of a rule has no colon. */
export function parseProblem(problem: string): { rule: string; reason: string } {
  const [rule = '', ...reason] = problem.split(': ');
  return { rule, reason: reason.join(': ') };
}

/** The fields that the rules add, change or remove. A dropped record has none, although it lacks every field afterwards. */
export function changedFields(example: Schemas['RuleExample']): Schemas['FieldChange'][] {
  if (example.dropped_by) return [];
  return example.fields.filter((field) => field.before !== field.after);
}
