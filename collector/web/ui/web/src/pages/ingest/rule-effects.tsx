// What ingestion rules did or would do, and the errors in a file of rules.
import type { Schemas } from '../../api/client';
import { worded, type Wording } from '../../api/wording';
import { count } from '../../frame/figures';
import { texts } from '../../frame/texts';
import type { Account } from '../../lib/ledger';
import { listErrors, type Position } from './rules';

const text = texts({
  en: {
    title: 'Ingestion rules',
    since: 'since startup',
    columns: ['Rule', 'Matched', 'Dropped', 'Failed'],
    signals: { logs: 'logs', spans: 'spans' } as Record<string, string>,
    problem: 'Last failure:',
    notLoaded: 'The file of ingestion rules cannot be loaded.',
    kept: 'The previous rules stay in effect.',
    position: ({ line, column }: Position) => `Line ${line}, column ${column}`,
  },
  ko: {
    title: '수집 규칙',
    since: '프로세스 시작 이후',
    columns: ['규칙', '일치', '폐기', '실패'],
    signals: { logs: '로그', spans: '스팬' } as Record<string, string>,
    problem: '마지막 실패 원인:',
    notLoaded: '수집 규칙 파일을 불러올 수 없습니다.',
    kept: '이전 규칙이 계속 적용됩니다.',
    position: ({ line, column }: Position) => `${line}행 ${column}열`,
  },
});

type Effect = Schemas['RuleEffect'] & { tenant?: string };

export const signalName = (signal: string) => text().signals[signal] ?? signal;

export function ActiveRules({ accounts }: { accounts: Account[] }) {
  const effects = accounts.flatMap(({ tenant, rules }) => rules.map((rule) => ({ ...rule, tenant })));
  if (effects.length === 0) return null;
  return (
    <section class="active-rules">
      <h2>
        {text().title} <span>{text().since}</span>
      </h2>
      <RuleEffects effects={effects} />
    </section>
  );
}

export function RuleEffects({ effects }: { effects: Effect[] }) {
  return (
    <table class="ledger rule-effects">
      <thead>
        <tr>
          {text().columns.map((name) => (
            <th key={name} scope="col">
              {name}
            </th>
          ))}
        </tr>
      </thead>
      {effects.map(({ name, signal, tenant, matched, dropped, failed, problem_wording: problem }) => (
        <tbody key={`${tenant} ${signal} ${name}`}>
          <tr>
            <th scope="row">
              <b>{name}</b> {signalName(signal)}
              {tenant && `, ${tenant}`}
            </th>
            <td>{count(matched)}</td>
            <td>{count(dropped)}</td>
            <td class={failed > 0 ? 'warn' : undefined}>{count(failed)}</td>
          </tr>
          {problem && (
            <tr>
              <td colSpan={4} class="problem">
                {text().problem} {worded(problem)}
              </td>
            </tr>
          )}
        </tbody>
      ))}
    </table>
  );
}

/** Says why the collector refuses the current contents of its file of rules. */
export function ReloadError({ errors }: { errors: Wording }) {
  return (
    <div class="reload-error">
      <p class="error-text">
        <b>{text().notLoaded}</b> {text().kept}
      </p>
      <RuleErrors errors={errors} />
    </div>
  );
}

/** Lists the errors of a file of rules. With `show`, each position is a button that leads to it. */
export function RuleErrors({ errors, show }: { errors: Wording | string; show?: (position: Position) => void }) {
  return (
    <div class="rule-errors" role="alert">
      {listErrors(errors).map(({ position, message }, index) => (
        <p key={index}>
          {position && show && (
            <button type="button" class="act" onClick={() => show(position)}>
              {text().position(position)}
            </button>
          )}
          {position && !show && text().position(position)}
          {position && ': '}
          {message}
        </p>
      ))}
    </div>
  );
}
