// The one reader of JSON. `JSON.parse` alone rounds numbers to 53 bits, which turns an order id into another one.

declare global {
  interface JSON {
    /** Returns a value that `JSON.stringify` writes as this text. */
    rawJSON(text: string): object;
  }
}

/** A number with more digits than a double holds. It is written with all of them, and rounded only in calculations. */
export class LongNumber {
  readonly #digits: string;

  constructor(digits: string) {
    this.#digits = digits;
  }

  valueOf(): number {
    return Number(this.#digits);
  }

  toString(): string {
    return this.#digits;
  }

  toJSON(): object {
    return JSON.rawJSON(this.#digits);
  }
}

/** The most significant digits that are needed to write a double. */
const DOUBLE_DIGITS = 17;
/** The start of a number that may be too long. A reviver makes parsing several times slower, so other texts get none. */
const LONG_NUMBER = /(?:^|[:,[])\s*-?(?:\d{16}|[\d.]{19})/;

/** Parses JSON. A number that a double would change becomes a {@link LongNumber}. */
export function parseJson(text: string): unknown {
  return LONG_NUMBER.test(text) ? JSON.parse(text, keepDigits) : JSON.parse(text);
}

/** Reads the body of a response with {@link parseJson}. */
export async function readJson(response: Response): Promise<unknown> {
  return parseJson(await response.text());
}

/** Whether a value of JSON is a number, of any length. */
export function isNumber(value: unknown): value is number | LongNumber {
  return typeof value === 'number' || value instanceof LongNumber;
}

/** Whether a value of JSON is an object or a list. */
export function isStructure(value: unknown): value is object {
  return typeof value === 'object' && value !== null && !(value instanceof LongNumber);
}

function keepDigits(_key: string, value: unknown, context?: { source?: string }): unknown {
  const source = context?.source;
  if (typeof value !== 'number' || source === undefined) return value;
  if (/^-?\d+$/.test(source)) return Number.isSafeInteger(value) ? value : new LongNumber(source);
  const significant = source.replace(/^[-0.]+|\.|e.*$/gi, '');
  return significant.length > DOUBLE_DIGITS ? new LongNumber(source) : value;
}
