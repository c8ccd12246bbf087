// A comparison in words: its conditions, its finding, and all of it as text for a chat.
import type { Schemas } from '../../api/client';
import { count, share } from '../../frame/figures';
import { language } from '../../frame/texts';
import type { Signal } from '../../components/compare-link';
import { plain } from '../../components/message';
import { patternText } from '../../components/patterns';
import { text } from './texts';

export type Answer = Schemas['Compared'];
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

/** `tenant.id coral`, `no user.id` */
export function phraseOf(one: Condition): string {
  if (one.relation === 'pattern') return text().withMessage(valueOf(one));
  if (one.relation === 'present') return text().withAny(one.field);
  return one.relation === 'absent' ? text().withNone(one.field) : `${one.field} ${valueOf(one)}`;
}

export const telling = (answer: Answer) => answer.differences.filter((one) => one.explained_by === null);

const gapOf = ({ counts }: Condition, of: Counts) => counts.selected / of.selected - counts.others / of.others;

/** The clearest condition. One from elsewhere in the traces must be much clearer than those of the spans themselves. */
export function clearest(answer: Answer): { condition: Condition; isElsewhere: boolean } | null {
  const [own, elsewhere] = [telling(answer)[0], answer.traces?.differences[0]];
  const lead =
    elsewhere && answer.traces
      ? gapOf(elsewhere, answer.traces.compared) - (own ? Math.abs(gapOf(own, answer.compared)) + 0.3 : 0)
      : 0;
  const condition = lead > 0 ? elsewhere : own;
  return condition ? { condition, isElsewhere: lead > 0 } : null;
}

/** The finding: the words before its condition, the condition, and the words after it. */
export function findingOf(answer: Answer, signal: Signal, isSlowest: boolean): [string, string, string] {
  const { matched, compared } = answer;
  const best = clearest(answer);
  const noun = text().noun[signal];
  if (matched.selected === 0) return [isSlowest ? text().noneSlow : text().noneSelected(noun), '', ''];
  if (matched.others === 0) return [text().noRest, '', ''];
  if (answer.independent.selected < Math.min(compared.selected, answer.independent.others) && answer.is_too_few) {
    return [text().fewTraces(count(compared.selected), noun, answer.independent.selected), '', ''];
  }
  if (!best)
    return [
      answer.is_too_few
        ? text().tooFew(count(matched.selected), count(matched.others), noun)
        : text().nothing(count(matched.selected), noun),
      '',
      '',
    ];
  if (best.isElsewhere && answer.traces) return findingElsewhere(best.condition, answer.traces.compared, matched);
  const { counts } = best.condition;
  const isExact = (side: keyof Counts) => compared[side] === matched[side];
  const part = (side: keyof Counts) =>
    isExact(side)
      ? count(counts[side]) + (language.value === 'ko' ? '개' : '')
      : `≈ ${share(counts[side] / compared[side])}`.replace(/^≈ (?=[<>])/, '');
  const size = count(matched.selected);
  const before =
    isExact('selected') && counts.selected === matched.selected
      ? text().all(size, noun)
      : isExact('selected') && counts.selected === 0
        ? text().none(size, noun)
        : text().some(part('selected'), size, noun);
  const after =
    isExact('others') && counts.others === 0
      ? text().noOthers(count(matched.others))
      : text().others(count(matched.others), part('others'), gapOf(best.condition, compared) > 0);
  return [before, phraseOf(best.condition), after];
}

/** Only some traces are read, so these counts are of a sample unless there is a trace for each selected span. */
function findingElsewhere(condition: Condition, read: Counts, matched: Counts): [string, string, string] {
  const { selected, others } = condition.counts;
  const before =
    selected === matched.selected
      ? text().all(count(selected), text().noun.traces)
      : text().sample(count(selected), count(read.selected));
  return [
    before,
    phraseOf(condition),
    others === 0 ? text().noneOfSample(count(read.others)) : text().ofSample(count(others), count(read.others)),
  ];
}

export function asText(answer: Answer, heading: string[]): string {
  const lines = (all: Condition[], of: Counts) =>
    all.map(
      (one) =>
        `- ${phraseOf(one)}: ${text().selected} ${share(one.counts.selected / of.selected)}, ${text().theOthers} ${share(one.counts.others / of.others)}`,
    );
  const elsewhere = answer.traces?.differences.length
    ? [`${text().elsewhere}:`, ...lines(answer.traces.differences, answer.traces.compared)]
    : [];
  return [...heading, ...lines(telling(answer), answer.compared), ...elsewhere, location.href]
    .filter(Boolean)
    .join('\n');
}
