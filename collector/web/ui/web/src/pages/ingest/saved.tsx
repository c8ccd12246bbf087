// The ingestion rules that the tenant has saved, and the confirmation that saves a draft.
import { Fragment } from 'preact';
import { useState } from 'preact/hooks';
import { count, share } from '../../frame/figures';
import type { Loaded } from '../../frame/load';
import { texts } from '../../frame/texts';
import { dateTime } from '../../frame/time';
import { Confirm } from '../../components/confirm';
import { ErrorNotice } from '../../components/error-notice';
import { removeRules, saveRules, type Preview, type RuleSet, type SavedRules } from './calls';
import { signalName } from './rule-effects';

const text = texts({
  en: {
    title: 'Saved rules',
    order: (tenant: string) => `of the tenant ${tenant}, in their order, after those of the file`,
    edit: 'Edit',
    delete: 'Delete',
    sureDelete: (names: string) => `Delete ${names}? New records are then stored without it.`,
    deleteYes: 'Delete rule',
    sureSave: (names: string, tenant: string) => `Apply ${names} to all new records of the tenant ${tenant}?`,
    replaces: (names: string) => `It replaces ${names}.`,
    part: (part: string, signal: string, dropped: string, stored: string) =>
      `≈ ${part} of all ${signal} (${dropped} of ${stored})`,
    drops: (parts: string) => `In this range it would have dropped ${parts}. Dropped records cannot be recovered.`,
    dropsNone: 'It dropped none of the records that it was tried on.',
    untried: 'No stored record in this range matches, so the share that it drops is unknown.',
    partial: 'Only a part of the range was read.',
    saveYes: 'Save and apply',
  },
  ko: {
    title: '저장된 규칙',
    order: (tenant: string) => `${tenant} 테넌트, 파일의 규칙 다음에 순서대로 실행`,
    edit: '수정',
    delete: '삭제',
    sureDelete: (names: string) => `${names} 규칙을 삭제할까요? 이후 수신하는 레코드에는 적용되지 않습니다.`,
    deleteYes: '규칙 삭제',
    sureSave: (names: string, tenant: string) => `${tenant} 테넌트의 모든 새 레코드에 ${names} 규칙을 적용할까요?`,
    replaces: (names: string) => `기존 ${names} 규칙을 대체합니다.`,
    part: (part: string, signal: string, dropped: string, stored: string) =>
      `전체 ${signal}의 ≈ ${part}(${stored}건 중 ${dropped}건)`,
    drops: (parts: string) => `이 범위를 기준으로 폐기되는 양: ${parts}. 폐기된 레코드는 복구할 수 없습니다.`,
    dropsNone: '테스트한 레코드 중 폐기된 것은 없습니다.',
    untried: '이 범위에 일치하는 레코드가 없어 폐기 비율을 알 수 없습니다.',
    partial: '범위의 일부만 읽었습니다.',
    saveYes: '저장 후 적용',
  },
});

export const namesOf = (set: RuleSet): string => set.names.join(', ');

export function SavedList({ saved, edit }: { saved: Loaded<SavedRules>; edit: (set: RuleSet) => void }) {
  const { value, error, again } = saved;
  const [doomed, setDoomed] = useState<string | null>(null);
  if (error) return <ErrorNotice error={error} again={again} />;
  if (!value || value.saved.length === 0) return null;
  return (
    <section class="saved-rules">
      <h2>
        {text().title} <span>{text().order(value.tenant)}</span>
      </h2>
      {value.saved.map((set) => (
        <Fragment key={set.id}>
          <div class="saved">
            <details>
              <summary>
                <b>{namesOf(set)}</b> {[set.by, dateTime(Date.parse(set.saved_at))].filter(Boolean).join(', ')}
              </summary>
              <pre>{set.rules}</pre>
            </details>
            {value.may_change && (
              <>
                <button type="button" class="act" onClick={() => edit(set)}>
                  {text().edit}
                </button>
                <button type="button" class="act" onClick={() => setDoomed(set.id)}>
                  {text().delete}
                </button>
              </>
            )}
          </div>
          {doomed === set.id && (
            <Confirm
              question={text().sureDelete(namesOf(set))}
              yes={text().deleteYes}
              run={() => removeRules(set.id).then(again)}
              close={() => setDoomed(null)}
            />
          )}
        </Fragment>
      ))}
    </section>
  );
}

/** Says what the rules of a preview drop. */
export function droppedText({ shares, tried, cut_short: cutShort }: Preview): string {
  const parts = shares
    .filter(({ dropped }) => dropped > 0)
    .map(({ signal, dropped, stored }) =>
      text().part(share(Math.min(1, dropped / stored)), signalName(signal), count(dropped), count(stored)),
    );
  const withoutDrops = tried > 0 ? text().dropsNone : text().untried;
  const dropped = parts.length > 0 ? text().drops(parts.join(', ')) : withoutDrops;
  return cutShort ? `${dropped} ${text().partial}` : dropped;
}

interface ConfirmSaveProps {
  /** The text that `preview` is about. */
  rules: string;
  preview: Preview;
  tenant: string;
  replaced: { id: string; names: string } | null;
  onSaved: (set: RuleSet) => void;
  close: () => void;
}

export function ConfirmSave({ rules, preview, tenant, replaced, onSaved, close }: ConfirmSaveProps) {
  const names = [...new Set(preview.rules.map((rule) => rule.name))].join(', ');
  const question = [text().sureSave(names, tenant), replaced && text().replaces(replaced.names), droppedText(preview)];
  return (
    <Confirm
      question={question.filter(Boolean).join(' ')}
      yes={text().saveYes}
      run={() => saveRules(rules, replaced?.id ?? null).then(onSaved)}
      close={close}
    />
  );
}
