// The series of a chart, apart from the code that draws them.

export type Labels = Record<string, string>;

export interface Line {
  labels: Labels;
  /** One for each time; null where there is none. */
  values: (number | null)[];
}

export interface Example {
  time: number;
  value: number;
  trace: string;
  /** Of its series. */
  labels: Labels;
}

/** The first of those that have the same key. */
export function distinct<T>(all: T[], keyOf: (one: T) => string): T[] {
  const seen = new Set<string>();
  return all.filter((one) => !seen.has(keyOf(one)) && seen.add(keyOf(one)));
}
