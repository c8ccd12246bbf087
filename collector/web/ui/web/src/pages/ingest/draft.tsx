// The editor for draft ingestion rules. The draft that was tried last is the parameter `draft` of the address, and
// `replaces` is the id of the saved rules that it changes.
import type { RefObject } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { useLoad, type Loaded } from '../../frame/load';
import { now, range, rangeParams, since } from '../../frame/range';
import { change, param } from '../../frame/router';
import { texts } from '../../frame/texts';
import { CopyText } from '../../components/copy-text';
import { Confirm } from '../../components/confirm';
import { ErrorNotice } from '../../components/error-notice';
import { previewRules, type Preview, type RuleSet, type SavedRules } from './calls';
import { PreviewResult } from './preview';
import { RuleErrors } from './rule-effects';
import { fitsInAddress, indexAt, type Position } from './rules';
import { ConfirmSave, namesOf } from './saved';

/** The height of the editor in lines. */
const ROWS_MIN = 7;
const ROWS_MAX = 30;

const text = texts({
  en: {
    title: 'Try a rule',
    harmless: 'on stored records of this range, without changing them',
    label: 'Draft rules in YAML',
    parseComment: 'Turns "took 35 ms" in a message into the field took_ms.',
    keepComment: 'Keeps a tenth of the debug logs.',
    run: 'Try',
    running: 'Trying…',
    edited: 'The draft has changed since it was tried.',
    tooLong: 'This draft is too long for a link. Copy it to keep or share it.',
    save: 'Save…',
    tryFirst: 'Try the draft to see what it drops. Then you can save it.',
    needsAdmin: 'Saving a rule needs the scope admin.',
    editing: (names: string) => `Saving replaces ${names}.`,
    gone: 'The rules that this draft edits were changed or deleted in the meantime.',
    asNew: 'Keep it as a new rule',
    saved: (names: string) => `${names} is saved, and applies to new records.`,
    sureDiscard: 'Replace your draft? Its changes are not saved.',
    discardYes: 'Replace draft',
  },
  ko: {
    title: '규칙 테스트',
    harmless: '이 범위의 저장된 레코드로 실행하며, 데이터는 바뀌지 않음',
    label: '규칙 초안(YAML)',
    parseComment: '메시지의 "took 35 ms"에서 took_ms 필드를 추출합니다.',
    keepComment: 'debug 로그는 10%만 보관합니다.',
    run: '테스트',
    running: '테스트 중…',
    edited: '테스트한 뒤 초안이 수정되었습니다.',
    tooLong: '초안이 너무 길어 링크에 담을 수 없습니다. 보관하거나 공유하려면 복사하세요.',
    save: '저장…',
    tryFirst: '초안을 테스트해 폐기되는 양을 확인한 뒤 저장할 수 있습니다.',
    needsAdmin: '규칙을 저장하려면 admin 스코프가 필요합니다.',
    editing: (names: string) => `저장하면 ${names} 규칙을 대체합니다.`,
    gone: '수정 중인 규칙이 그사이 변경되었거나 삭제되었습니다.',
    asNew: '새 규칙으로 전환',
    saved: (names: string) => `${names} 규칙을 저장했습니다. 새 레코드부터 적용됩니다.`,
    sureDiscard: '작성 중인 초안을 바꿀까요? 수정한 내용은 저장되지 않습니다.',
    discardYes: '초안 바꾸기',
  },
});

function starter(): string {
  return `rules:
  # ${text().parseComment}
  - name: durations
    query: body:/took [0-9]+ ?ms/
    steps:
      - parse: 'regex /took (?<took_ms>[0-9]+) ?ms/'
  # ${text().keepComment}
  - name: sample-debug
    query: level=debug
    steps:
      - keep: 10%
`;
}

/** A text for the editor that the user has not written: a rule of the ranking, or saved rules with their id. */
export interface Offer {
  rules: string;
  replaces: string | null;
}

export interface Draft {
  /** The text in the editor. */
  value: string;
  edit: (value: string) => void;
  /** The text that was tried last; empty if none was. */
  tried: string;
  /** Puts a text into the editor and tries it. */
  run: (value: string) => void;
  /** Like `run`, but asks first if that would discard the user's work. */
  offer: (offer: Offer) => void;
  /** The offer that waits for an answer. */
  pending: Offer | null;
  accept: (offer: Offer) => void;
  decline: () => void;
  /** Notes that the text in the editor is safe to replace. */
  noteSaved: () => void;
  preview: Loaded<Preview>;
  /** True when `preview` is about the text in the editor and the chosen range. */
  isPreviewed: boolean;
}

export function useDraft(): Draft {
  const [edited, setEdited] = useState<string | null>(null);
  // A draft that does not fit in the address is kept here.
  const [unlinked, setUnlinked] = useState('');
  const [pending, setPending] = useState<Offer | null>(null);
  // The last text that exists outside the editor too.
  const replaceable = useRef('');
  const tried = param('draft') || unlinked;
  // The browser's back button restores an earlier draft.
  useLayoutEffect(() => setEdited(null), [tried]);
  // A relative range ends at the moment of the request, so that records sent a moment ago are tried too.
  const period = since() ? { since: since() } : rangeParams(range());
  const key = tried ? JSON.stringify([tried, period, now.value]) : null;
  const preview = useLoad(key, (signal) => previewRules(tried, period, signal));
  const run = (value: string) => {
    setEdited(null);
    if (value === tried) return preview.again();
    const fits = fitsInAddress(value);
    setUnlinked(fits ? '' : value);
    return change({ draft: fits ? value : null });
  };
  const value = edited ?? (tried || starter());
  const accept = ({ rules, replaces }: Offer) => {
    replaceable.current = rules;
    run(rules);
    change({ replaces, saved: null }, 'replace');
  };
  const offer = (offered: Offer) => {
    const isReplaceable = value.trim() === '' || [starter(), replaceable.current, offered.rules].includes(value);
    setPending(isReplaceable ? null : offered);
    if (isReplaceable) accept(offered);
  };
  const noteSaved = () => {
    replaceable.current = value;
  };
  const decline = () => setPending(null);
  const isPreviewed = value === tried && preview.of === key && !preview.error;
  return { value, edit: setEdited, tried, run, offer, pending, accept, decline, noteSaved, preview, isPreviewed };
}

interface DraftEditorProps {
  draft: Draft;
  saved: Loaded<SavedRules>;
  section: RefObject<HTMLElement | null>;
}

export function DraftEditor({ draft, saved, section }: DraftEditorProps) {
  const { value, tried, preview, pending } = draft;
  const editor = useRef<HTMLTextAreaElement>(null);
  const isEmpty = value.trim() === '';
  const isInvalid = preview.error?.details.parameter === 'rules';
  const isEdited = tried !== '' && value !== tried;
  const rows = Math.min(Math.max(value.split('\n').length, ROWS_MIN), ROWS_MAX);
  const submit = (event: Event) => {
    event.preventDefault();
    if (!isEmpty) draft.run(value);
  };
  const submitByKey = (event: KeyboardEvent) => {
    if (event.key === 'Enter' && (event.ctrlKey || event.metaKey)) submit(event);
  };
  const show = (position: Position) => {
    const index = indexAt(value, position);
    editor.current?.setSelectionRange(index, index + 1);
    editor.current?.focus();
  };
  return (
    <section class="draft" ref={section} tabIndex={-1}>
      <h2>
        {text().title} <span>{text().harmless}</span>
      </h2>
      {pending && (
        <Confirm
          question={text().sureDiscard}
          yes={text().discardYes}
          run={async () => draft.accept(pending)}
          close={draft.decline}
        />
      )}
      <form onSubmit={submit}>
        <textarea
          ref={editor}
          aria-label={text().label}
          aria-invalid={isInvalid}
          value={value}
          rows={rows}
          spellcheck={false}
          autocapitalize="off"
          onInput={(event) => draft.edit(event.currentTarget.value)}
          onKeyDown={submitByKey}
        />
        <div class="bar">
          <button type="submit" class="act" disabled={isEmpty}>
            {text().run} <kbd>Ctrl Enter</kbd>
          </button>
          <CopyText value={value} />
          <span role="status">{preview.isLoading && preview.isLate ? text().running : isEdited && text().edited}</span>
        </div>
      </form>
      {preview.error && isInvalid && (
        <RuleErrors errors={preview.error.details.wording ?? preview.error.message} show={show} />
      )}
      {preview.error && !isInvalid && <ErrorNotice error={preview.error} again={preview.again} />}
      {!fitsInAddress(tried) && <p class="remark">{text().tooLong}</p>}
      {saved.value && <Saving draft={draft} saved={saved.value} reload={saved.again} />}
      {preview.value && <PreviewResult preview={preview.value} isLate={preview.isLate} again={preview.again} />}
    </section>
  );
}

/** Offers to save a draft once it has been tried. */
function Saving({ draft, saved, reload }: { draft: Draft; saved: SavedRules; reload: () => void }) {
  // The question stays about the text and the preview that it was opened for.
  const [asked, setAsked] = useState<{ rules: string; preview: Preview } | null>(null);
  const [done, setDone] = useState<RuleSet | null>(null);
  // The rules that were just saved stand in for the list until that is loaded again.
  useLayoutEffect(() => setDone(null), [saved]);
  const preview = draft.isPreviewed ? draft.preview.value : undefined;
  const replaces = param('replaces');
  const edited = [...saved.saved, done].find((set) => set?.id === (replaces || param('saved')));
  // Without a click on Edit, the draft replaces what was just saved only while it has one of the same rules.
  const isSame = edited?.rules === draft.value || preview?.rules.some(({ name }) => edited?.names.includes(name));
  const replaced = replaces || isSame ? edited : undefined;
  const onSaved = (set: RuleSet) => {
    setDone(set);
    draft.noteSaved();
    change({ replaces: null, saved: set.id }, 'replace');
    reload();
  };
  if (!saved.may_change) return <p class="remark">{text().needsAdmin}</p>;
  if (asked?.rules === draft.value)
    return (
      <ConfirmSave
        {...asked}
        tenant={saved.tenant}
        replaced={replaced ? { id: replaced.id, names: namesOf(replaced) } : null}
        onSaved={onSaved}
        close={() => setAsked(null)}
      />
    );
  const isSaved = replaced?.rules === draft.value;
  const canSave = preview !== undefined && preview.rules.length > 0 && (replaced || !replaces);
  return (
    <p class="remark saving">
      {canSave && !isSaved && (
        <button type="button" class="act" onClick={() => setAsked({ rules: draft.value, preview })}>
          {text().save}
        </button>
      )}
      <span role="status">
        {isSaved && text().saved(namesOf(replaced))}
        {!isSaved && !preview && `${text().tryFirst} `}
        {!isSaved && replaced && text().editing(namesOf(replaced))}
        {replaces && !replaced && text().gone}
      </span>
      {replaces && !isSaved && (
        <button type="button" class="act" onClick={() => change({ replaces: null }, 'replace')}>
          {text().asNew}
        </button>
      )}
    </p>
  );
}
