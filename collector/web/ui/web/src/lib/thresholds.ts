// The units in which the threshold of an alert is typed and its current value is shown.
import type { Schemas } from '../api/client';
import { bytes, duration, share, short } from '../frame/figures';
import { texts } from '../frame/texts';
import { writerOf } from './limit';
import type { MeasureUnit } from './measures';

const text = texts({
  en: { none: 'no unit', millicores: 'millicores', cores: 'cores', perSecond: 'per second' },
  ko: { none: '단위 없음', millicores: '밀리코어', cores: '코어', perSecond: '초당' },
});

export type Unit = Exclude<MeasureUnit, 'unknown'>;

export interface Scale {
  symbol: string;
  /** A typed number times this is the threshold of the rule. */
  factor: number;
  /** The unit that the rule is saved with. */
  unit: NonNullable<Schemas['NewRule']['unit']>;
}

const PLAIN: Scale = { symbol: '', factor: 1, unit: 'number' };
const SIZES: Scale[] = [
  { symbol: 'MiB', factor: 2 ** 20, unit: 'bytes' },
  { symbol: 'GiB', factor: 2 ** 30, unit: 'bytes' },
  { symbol: 'KiB', factor: 2 ** 10, unit: 'bytes' },
  { symbol: 'B', factor: 1, unit: 'bytes' },
];

/** The first scale of each unit is its default. */
const SCALES: Record<Unit, [Scale, ...Scale[]]> = {
  number: [PLAIN],
  per_second: [{ ...PLAIN, symbol: '/s' }],
  milliseconds: [{ ...PLAIN, symbol: 'ms' }],
  seconds: [
    { symbol: 'ms', factor: 1e-3, unit: 'seconds' },
    { symbol: 's', factor: 1, unit: 'seconds' },
  ],
  bytes: SIZES as [Scale],
  bytes_per_second: SIZES.map((size) => ({ ...size, symbol: `${size.symbol}/s` })) as [Scale],
  ratio: [{ symbol: '%', factor: 0.01, unit: 'ratio' }],
  cores: [
    { symbol: 'millicores', factor: 1e-3, unit: 'cores' },
    { symbol: 'cores', factor: 1, unit: 'cores' },
  ],
};

/** Without a unit, the value may be a number, a duration or a size. */
export function scalesOf(unit: Unit | undefined): [Scale, ...Scale[]] {
  return unit ? SCALES[unit] : [PLAIN, ...SCALES.seconds, ...SIZES];
}

export function scaleName(symbol: string): string {
  const { none, millicores, cores, perSecond } = text();
  return { '': none, millicores, cores, '/s': perSecond }[symbol] ?? symbol;
}

/** Rounds away the error of a multiplication by a decimal factor. */
const exactly = (value: number) => Number(value.toPrecision(15));

export const thresholdOf = (typed: string, { factor }: Scale): number => exactly(Number(typed) * factor);

/** A saved threshold in the scale in which it is shortest to write. */
export function typedOf(threshold: number, unit: Unit): { typed: string; symbol: string } {
  const all = SCALES[unit].map(({ symbol, factor }) => ({ typed: String(exactly(threshold / factor)), symbol }));
  return all.reduce((best, other) => (other.typed.length < best.typed.length ? other : best));
}

export const FIGURES: Record<Unit, (value: number) => string> = {
  number: writerOf(null),
  per_second: (value) => `${short(value)}/s`,
  milliseconds: (value) => duration(value * 1e6),
  seconds: (value) => duration(value * 1e9),
  bytes,
  bytes_per_second: (value) => `${bytes(value)}/s`,
  ratio: share,
  cores: (value) => (value < 1 ? `${short(value * 1000)} ${text().millicores}` : `${short(value)} ${text().cores}`),
};
