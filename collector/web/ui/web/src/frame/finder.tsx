// The field that finds anything with a name, and messages by their words, from every page: Ctrl K, or a click in the rail.
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { pages } from '../pages';
import { useNames, type Names } from '../lib/names';
import { isQuery } from '../lib/query-syntax';
import { ErrorNotice } from '../components/error-notice';
import { choices, type Choice } from './choices';
import { nameOf, showsFinder } from './keys';
import { useLoad } from './load';
import { go } from './router';
import { language, plural, texts } from './texts';
import { views } from './views';

const text = texts({
  en: {
    title: 'Find a name or a message',
    hint: 'Service, metric, topic, field, trace ID, or words of a message',
    results: 'Results',
    move: 'select',
    open: 'open',
    close: 'close',
    none: 'No matches.',
    typo: 'No exact match. Showing similar names.',
    count: (count: number) => plural(count, 'result'),
    kinds: {
      service: 'Service',
      operation: 'Operation',
      metric: 'Metric',
      topic: 'Topic',
      namespace: 'Namespace',
      field: 'Field',
      value: 'Value',
      message: 'Message',
      exception: 'Exception',
      page: 'Page',
      view: 'Saved view',
      trace: 'Trace',
      search: 'Search for',
    },
    missing: {
      indexing: 'Older data is still being indexed.',
      replaying: 'The server has just started; some names are still missing.',
      damaged: 'Some names are missing: stored data is damaged.',
      memory: 'There is not enough memory to index all names.',
      missing: 'Some names may be missing: another collector is unreachable or lagging.',
      unreachable: 'Some names are missing: data could not be fetched from remote storage.',
      limit: 'The oldest names or messages are missing: the index is full.',
      bridge: 'No response from',
    },
  },
  ko: {
    title: '이름이나 메시지 찾기',
    hint: '서비스, 메트릭, 토픽, 필드, 트레이스 ID, 메시지 내용',
    results: '결과',
    move: '선택',
    open: '열기',
    close: '닫기',
    none: '일치하는 결과가 없습니다.',
    typo: '정확히 일치하는 이름이 없어 비슷한 이름을 표시합니다.',
    count: (count: number) => `결과 ${count}개`,
    kinds: {
      service: '서비스',
      operation: '오퍼레이션',
      metric: '메트릭',
      topic: '토픽',
      namespace: '네임스페이스',
      field: '필드',
      value: '값',
      message: '메시지',
      exception: '예외',
      page: '페이지',
      view: '저장된 보기',
      trace: '트레이스',
      search: '검색',
    },
    missing: {
      indexing: '이전 데이터를 인덱싱하는 중입니다.',
      replaying: '서버가 방금 시작되어 일부 이름이 아직 없습니다.',
      damaged: '저장소 일부가 손상되어 일부 이름이 누락되었습니다.',
      memory: '메모리가 부족해 모든 이름을 인덱싱하지 못했습니다.',
      missing: '다른 컬렉터가 응답하지 않거나 동기화 중이어서 일부 이름이 누락되었을 수 있습니다.',
      unreachable: '원격 저장소에서 일부 데이터를 가져오지 못해 일부 이름이 누락되었습니다.',
      limit: '인덱스 한도를 넘어 오래된 이름이나 메시지가 누락되었습니다.',
      bridge: '응답 없음:',
    },
  },
});

/** How many names are requested, with and without a search text. */
const FOUND = 30;
const SUGGESTED = 8;

export function Finder() {
  const dialog = useRef<HTMLDialogElement>(null);
  const [input, setInput] = useState('');
  const [selected, select] = useState(0);
  // Enter opens the best match for what was typed, even if that response is not there yet.
  const [isEntered, setEntered] = useState(false);
  const typed = input.trim();
  const names = useNames({ q: typed, limit: typed ? FOUND : SUGGESTED });
  const saved = useLoad('views', views);
  const response = names.error ? undefined : names.value;
  const list = choices(typed, response?.names ?? [], response?.messages ?? [], saved.value ?? []);
  const at = Math.min(selected, list.length - 1);
  const close = () => {
    showsFinder.value = false;
  };
  const open = (choice: Choice | undefined) => {
    if (!choice) return;
    close();
    go(choice.address);
  };
  useEffect(() => {
    dialog.current?.querySelector('[aria-selected="true"]')?.scrollIntoView({ block: 'nearest' });
  }, [at, typed]);
  useEffect(() => {
    if (!isEntered || names.isLoading) return;
    setEntered(false);
    open(list[at]);
  }, [isEntered, names.isLoading]);
  // Before the paint, so that no key typed right after Ctrl K is lost.
  useLayoutEffect(() => {
    const shown = dialog.current;
    shown?.showModal();
    // Closing gives the focus back to where it was.
    return () => shown?.close();
  }, []);

  const keys = (event: KeyboardEvent) => {
    // Null while a syllable is being composed: arrows and Enter belong to the input method then.
    const key = nameOf(event);
    if (key === 'ArrowDown' || key === 'ArrowUp')
      select((at + (key === 'ArrowDown' ? 1 : list.length - 1)) % Math.max(1, list.length));
    else if (key === 'Enter') setEntered(true);
    else return;
    event.preventDefault();
  };
  // Not onClose: that event comes late, and would close a finder that was opened again meanwhile.
  return (
    <dialog
      ref={dialog}
      class="keys finder"
      aria-label={text().title}
      onCancel={close}
      onClick={(event) => event.target === dialog.current && close()}
      onKeyDown={(event) => {
        if (nameOf(event)) event.stopPropagation();
      }}
    >
      <input
        role="combobox"
        aria-label={text().title}
        aria-expanded={list.length > 0}
        aria-controls="finder-list"
        aria-autocomplete="list"
        aria-activedescendant={at >= 0 ? `finder-${at}` : undefined}
        placeholder={text().hint}
        autocomplete="off"
        autocapitalize="off"
        spellcheck={false}
        enterkeyhint="go"
        onKeyDown={keys}
        onInput={(event) => {
          setInput(event.currentTarget.value);
          select(0);
          setEntered(false);
        }}
      />
      <div
        id="finder-list"
        role="listbox"
        aria-label={text().results}
        hidden={list.length === 0}
        class={names.isLate ? 'late' : undefined}
      >
        {list.map((choice, index) => (
          <a
            key={index}
            id={`finder-${index}`}
            role="option"
            aria-selected={index === at}
            tabIndex={-1}
            href={choice.address}
            onPointerMove={() => select(index)}
            onClick={(event) => {
              if (!event.ctrlKey && !event.metaKey && !event.shiftKey) {
                event.preventDefault();
                open(choice);
              }
            }}
          >
            <small>{text().kinds[choice.kind]}</small>
            <span class={choice.kind === 'message' || choice.kind === 'exception' ? 'said' : undefined}>
              {choice.kind === 'value' && `${choice.about} = `}
              <b>
                <Marked name={choice.name} typed={typed} />
              </b>{' '}
              {choice.kind !== 'value' && choice.about}
            </span>
            <small>{pages.find((page) => page.path === choice.page)?.name?.[language.value]}</small>
          </a>
        ))}
      </div>
      {names.error && <ErrorNotice error={names.error} again={names.again} />}
      <footer>
        <span role="status">
          {note(list, typed, response) || <span class="unseen">{text().count(list.length)}</span>}
        </span>
        <kbd>↑ ↓ {text().move}</kbd>
        <kbd>Enter {text().open}</kbd>
        <kbd>Esc {text().close}</kbd>
      </footer>
    </dialog>
  );
}

/** Why names are missing, or why those shown differ from the text. */
function note(list: Choice[], typed: string, response: Names | undefined): string {
  if (!response) return '';
  if (response.cut_short === 'bridge') return `${text().missing.bridge} ${response.missing_bridges.join(', ')}`;
  if (response.cut_short) return text().missing[response.cut_short];
  if (response.names[0]?.has_typo) return text().typo;
  return list.length === (typed ? 1 : 0) && !isQuery(typed) ? text().none : '';
}

/** A name with the typed words marked where they stand in it unchanged. */
function Marked({ name, typed }: { name: string; typed: string }) {
  const words = typed.match(/[\p{L}\p{N}]+/gu);
  if (!words) return <>{name}</>;
  return (
    <>
      {name
        .split(new RegExp(`(${words.join('|')})`, 'iu'))
        .map((piece, index) => (index % 2 ? <mark key={index}>{piece}</mark> : piece))}
    </>
  );
}
