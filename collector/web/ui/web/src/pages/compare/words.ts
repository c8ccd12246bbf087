// A comparison in words: its conditions, its finding, and all of it as text for a chat.
import type { Schemas } from '../../api/client';
import { count, share } from '../../frame/figures';
import type { Signal } from '../../lib/compare-link';
import { plain } from '../../components/message';
import { patternText } from '../../components/patterns';
import { text } from './texts';

export type CompareResponse = Schemas['Compared'];
export type Condition = Schemas['FieldCondition'];
export type Counts = Schemas['SideCounts'];

export const fieldOf = ({ field, relation }: Condition) => (relation === 'pattern' ? text().message : field);

export function valueOf({ relation, value }: Condition): string {
  const bound = /^\d{4,15}$/.test(value) ? count(Number(value)) : value;
  if (relation === 'at_least') return text().atLeast(bound);
  if (relation === 'below') return text().below(bound);
  if (relation === 'present' || relation === 'absent') return text()[relation];
  return relation === 'pattern' ? patternText(value) : plain(value).trim() || text().empty;
}

/** `tenant.id=coral`, `user.id missing` */
export function phraseOf(one: Condition): string {
  if (one.relation === 'pattern') return text().withMessage(valueOf(one));
  if (one.relation === 'present') return text().withAny(one.field);
  if (one.relation === 'absent') return text().withNone(one.field);
  const isBound = one.relation === 'at_least' || one.relation === 'below';
  return `${one.field}${isBound ? ' ' : '='}${valueOf(one)}`;
}

export const significant = (response: CompareResponse) =>
  response.differences.filter((one) => one.explained_by === null);

const gapOf = ({ counts }: Condition, of: Counts) => counts.selected / of.selected - counts.others / of.others;

/** The clearest condition. One from elsewhere in the traces must be much clearer than those of the spans themselves. */
export function clearest(response: CompareResponse): { condition: Condition; isElsewhere: boolean } | null {
  const [own, elsewhere] = [significant(response)[0], response.traces?.differences[0]];
  const lead =
    elsewhere && response.traces
      ? gapOf(elsewhere, response.traces.compared) - (own ? Math.abs(gapOf(own, response.compared)) + 0.3 : 0)
      : 0;
  const condition = lead > 0 ? elsewhere : own;
  return condition ? { condition, isElsewhere: lead > 0 } : null;
}

/** The headline: the clearest condition, if there is one, and the text after it. */
export function findingOf(
  response: CompareResponse,
  signal: Signal,
  isSlowest: boolean,
): [condition: string, rest: string] {
  const { matched, compared } = response;
  const best = clearest(response);
  const noun = text().noun[signal];
  if (matched.selected === 0) return ['', isSlowest ? text().noneSlow : text().noneSelected(noun)];
  if (matched.others === 0) return ['', text().noRest];
  if (response.independent.selected < Math.min(compared.selected, response.independent.others) && response.is_too_few) {
    return ['', text().fewTraces(count(compared.selected), noun, response.independent.selected)];
  }
  if (!best)
    return [
      '',
      response.is_too_few
        ? text().tooFew(count(matched.selected), count(matched.others), noun)
        : text().nothing(count(matched.selected), noun),
    ];
  const [read, unit] =
    best.isElsewhere && response.traces ? [response.traces.compared, text().noun.traces] : [compared, noun];
  const figures = (side: keyof Counts): [part: string, size: string] => {
    const size = text().size(count(read[side]), unit);
    return [share(best.condition.counts[side] / read[side]), read[side] === matched[side] ? size : text().sample(size)];
  };
  return [
    phraseOf(best.condition),
    `: ${text().ofSelection(...figures('selected'))}, ${text().ofRest(...figures('others'))}`,
  ];
}

export function asText(response: CompareResponse, heading: string[]): string {
  const lines = (all: Condition[], of: Counts) =>
    all.map(
      (one) =>
        `- ${phraseOf(one)}: ${text().selected} ${share(one.counts.selected / of.selected)}, ${text().theOthers} ${share(one.counts.others / of.others)}`,
    );
  const elsewhere = response.traces?.differences.length
    ? [`${text().elsewhere}:`, ...lines(response.traces.differences, response.traces.compared)]
    : [];
  return [...heading, ...lines(significant(response), response.compared), ...elsewhere, location.href]
    .filter(Boolean)
    .join('\n');
}
