// What draft rules would make of stored records: the counts of each rule, and examples before and after.
import type { Schemas } from '../../api/client';
import { worded } from '../../api/wording';
import { count } from '../../frame/figures';
import { since, toSince } from '../../frame/range';
import { hrefWith } from '../../frame/router';
import { plural, texts } from '../../frame/texts';
import { precise, written, zone, zoneName } from '../../frame/time';
import { PartialNotice } from '../../components/error-notice';
import type { Preview } from './calls';
import { RuleEffects } from './rule-effects';
import { changedFields, parseProblem } from './rules';

const text = texts({
  en: {
    triedAll: (tried: string) => `Tried on ${plural(tried, 'matching record')}`,
    triedSample: (tried: string, matched: string) => `Tried on a sample of ${tried} of ${matched} matching records`,
    noRules: 'The draft has no rule for this tenant.',
    noMatch: 'No stored record in this range matches the query of a rule.',
    wider: 'Try the last 7 days',
    dropped: (rule: string) => `Dropped by ${rule}`,
    changed: (fields: string) => `Kept, with ${plural(fields, 'field')} changed`,
    unchanged: 'Kept unchanged',
    failed: (rule: string) => `${rule} failed:`,
    before: 'before',
    after: 'after',
    absent: 'not set',
  },
  ko: {
    triedAll: (tried: string) => `일치하는 레코드 ${tried}건으로 테스트`,
    triedSample: (tried: string, matched: string) => `일치하는 레코드 ${matched}건 중 표본 ${tried}건으로 테스트`,
    noRules: '초안에 이 테넌트에 적용되는 규칙이 없습니다.',
    noMatch: '이 범위에는 규칙의 검색식과 일치하는 레코드가 없습니다.',
    wider: '최근 7일로 테스트',
    dropped: (rule: string) => `${rule} 규칙으로 폐기`,
    changed: (fields: string) => `필드 ${fields}개 변경 후 보관`,
    unchanged: '변경 없이 보관',
    failed: (rule: string) => `${rule} 규칙 실패:`,
    before: '변경 전',
    after: '변경 후',
    absent: '없음',
  },
});

export function PreviewResult({ preview, isLate, again }: { preview: Preview; isLate: boolean; again: () => void }) {
  const { matched, tried, rules, examples, cut_short: cutShort } = preview;
  return (
    <div class={isLate ? 'preview late' : 'preview'}>
      {rules.length === 0 && <p role="status">{text().noRules}</p>}
      {rules.length > 0 && tried === 0 && !cutShort && (
        <p class="remark" role="status">
          <b>{text().noMatch}</b> {since() !== '7d' && <a href={hrefWith(toSince('7d'))}>{text().wider}</a>}
        </p>
      )}
      {tried > 0 && (
        <>
          <p role="status">
            <b>{tried < matched ? text().triedSample(count(tried), count(matched)) : text().triedAll(count(tried))}</b>
          </p>
          <RuleEffects effects={rules} />
          <ol>
            {examples.map((example, index) => (
              <Example key={index} example={example} />
            ))}
          </ol>
        </>
      )}
      {cutShort && <PartialNotice reason={cutShort} onward={again} />}
    </div>
  );
}

function Example({ example }: { example: Schemas['RuleExample'] }) {
  const changed = changedFields(example);
  const kept = changed.length > 0 ? text().changed(count(changed.length)) : text().unchanged;
  return (
    <li>
      <h3>{example.dropped_by ? text().dropped(example.dropped_by) : kept}</h3>
      {example.problem_wordings
        .map(worded)
        .map(parseProblem)
        .map(({ rule, reason }) => (
          <p key={rule} class="problem">
            {text().failed(rule)} {reason}
          </p>
        ))}
      <dl>
        {example.fields.map((field) => (
          <Field key={field.name} field={field} isChanged={changed.includes(field)} />
        ))}
      </dl>
    </li>
  );
}

function Field({ field, isChanged }: { field: Schemas['FieldChange']; isChanged: boolean }) {
  const { name, before, after } = field;
  if (!isChanged)
    return (
      <div>
        <dt>{name}</dt>
        <dd>
          <Value name={name} value={before} />
        </dd>
      </div>
    );
  return (
    <div class="changed">
      <dt>{name}</dt>
      <dd>
        <small>{text().before}</small> <Value name={name} value={before} />
      </dd>
      <dd class="after">
        <small>{text().after}</small> <Value name={name} value={after} />
      </dd>
    </div>
  );
}

function Value({ name, value }: { name: string; value: string | null }) {
  if (value === null) return <i>{text().absent}</i>;
  const time = name === 'time' ? Date.parse(value) : NaN;
  if (Number.isNaN(time)) return <span>{value || '""'}</span>;
  // The year is shown too, because a wrong time format may change only that.
  const [date] = written(time).split(' ');
  return (
    <span title={value}>
      {date} {precise(time)} {zoneName(zone())}
    </span>
  );
}
