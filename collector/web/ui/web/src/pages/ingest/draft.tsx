// The editor for draft ingestion rules. The draft that was tried last is the parameter `draft` of the address.
import type { RefObject } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { useLoad, type Loaded } from '../../frame/load';
import { now, range, rangeParams, since } from '../../frame/range';
import { change, param } from '../../frame/router';
import { texts } from '../../frame/texts';
import { CopyText } from '../../components/copy-text';
import { ErrorNotice } from '../../components/error-notice';
import { previewRules, type Preview } from './calls';
import { PreviewResult } from './preview';
import { RuleErrors } from './rule-effects';
import { fitsInAddress, indexAt, type Position } from './rules';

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
    activate: [
      'To activate the rules, put them in the file that ',
      ' names; the collector reloads it without a restart.',
    ],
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
    activate: ['규칙을 적용하려면 ', '에 지정한 파일에 넣으세요. 컬렉터를 재시작하지 않아도 반영됩니다.'],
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

export interface Draft {
  /** The text in the editor. */
  value: string;
  edit: (value: string) => void;
  /** The text that was tried last; empty if none was. */
  tried: string;
  /** Puts a text into the editor and tries it. */
  run: (value: string) => void;
  preview: Loaded<Preview>;
}

export function useDraft(): Draft {
  const [edited, setEdited] = useState<string | null>(null);
  // A draft that does not fit in the address is kept here.
  const [unlinked, setUnlinked] = useState('');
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
  return { value: edited ?? (tried || starter()), edit: setEdited, tried, run, preview };
}

export function DraftEditor({ draft, section }: { draft: Draft; section: RefObject<HTMLElement | null> }) {
  const { value, tried, preview } = draft;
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
      {preview.error && isInvalid && <RuleErrors message={preview.error.message} show={show} />}
      {preview.error && !isInvalid && <ErrorNotice error={preview.error} again={preview.again} />}
      <p class="remark">
        {text().activate[0]}
        <code>collector.ingestion_rules</code>
        {text().activate[1]} {!fitsInAddress(tried) && text().tooLong}
      </p>
      {preview.value && <PreviewResult preview={preview.value} isLate={preview.isLate} again={preview.again} />}
    </section>
  );
}
