// The saved views of the tenant, from every page: choose one, save the present page under a name, rename and delete.
import { useEffect, useRef, useState } from 'preact/hooks';
import { ApiError } from '../api/client';
import { withPrefix } from '../api/prefix';
import { pages } from '../pages';
import { dropRestOfDoubleClick } from '../components/change';
import { Confirm } from '../components/confirm';
import { ErrorNotice } from '../components/error-notice';
import { spelled } from './figures';
import { nameOf } from './keys';
import { useLoad } from './load';
import { go, place } from './router';
import { language, texts } from './texts';
import { dateTime, zone } from './time';
import { partsOf, pathToKeep, remove, save, showsViews, views, type View } from './views';

const text = texts({
  en: {
    title: 'Saved views',
    for: 'shared with everyone who can see this data',
    name: 'Save current view as',
    save: 'Save',
    replace: 'Replace',
    close: 'Close',
    rename: 'Rename',
    renamed: 'New name for',
    delete: 'Delete',
    sure: 'Delete for everyone',
    question: (name: string) => `Delete the view “${name}”?`,
    none: 'No saved views yet. Save the current view to share it with your team.',
    silent: 'The server is not responding. Try again.',
    last: (length: string) => `last ${length}`,
  },
  ko: {
    title: '저장된 보기',
    for: '이 데이터를 볼 수 있는 모든 사용자와 공유',
    name: '보기 이름',
    save: '저장',
    replace: '덮어쓰기',
    close: '닫기',
    rename: '이름 바꾸기',
    renamed: '새 이름:',
    delete: '삭제',
    sure: '삭제 확인(모든 사용자에게 적용)',
    question: (name: string) => `“${name}” 보기를 삭제할까요?`,
    none: '저장된 보기가 없습니다. 현재 보기를 저장해 팀과 공유하세요.',
    silent: '서버가 응답하지 않습니다. 다시 시도하세요.',
    last: (length: string) => `최근 ${length}`,
  },
});

export function ViewList() {
  const dialog = useRef<HTMLDialogElement>(null);
  const loaded = useLoad('views', views);
  const [changed, setChanged] = useState<View[]>();
  const [name, setName] = useState('');
  const [problem, setProblem] = useState('');
  const list = (changed ?? loaded.value)?.toSorted((a, b) => a.name.localeCompare(b.name, language.value));
  const close = () => {
    showsViews.value = false;
  };
  useEffect(() => dialog.current?.showModal(), []);
  // The user opens the list to pick a view or to add one.
  useEffect(() => {
    if (loaded.value) dialog.current?.querySelector<HTMLElement>(loaded.value.length ? 'li a' : 'input')?.focus();
  }, [loaded.value]);

  const change = async (make: () => Promise<View[]>) => {
    dropRestOfDoubleClick();
    setProblem('');
    try {
      setChanged(await make());
      return true;
    } catch (error) {
      setProblem(error instanceof ApiError && error.status > 0 ? error.text : text().silent);
      return false;
    }
  };
  const isTaken = list?.some((view) => view.name === name.trim()) ?? false;
  const keep = async (event: Event) => {
    event.preventDefault();
    const path = pathToKeep(place.value.path, place.value.params, zone());
    if (await change(() => save({ name, path }, isTaken ? name : undefined))) setName('');
  };
  const keys = (event: KeyboardEvent) => {
    // The page below does not hear what is meant for the list.
    event.stopPropagation();
    const links = [...(dialog.current?.querySelectorAll<HTMLElement>('li a') ?? [])];
    const by = { j: 1, ArrowDown: 1, k: -1, ArrowUp: -1 }[nameOf(event) ?? ''];
    if (!by || links.length === 0 || event.target instanceof HTMLInputElement) return;
    event.preventDefault();
    links[(links.indexOf(document.activeElement as HTMLElement) + by + links.length) % links.length]?.focus();
  };
  return (
    <dialog
      ref={dialog}
      class="keys views"
      aria-label={text().title}
      onClose={close}
      onKeyDown={keys}
      onClick={(event) => event.target === dialog.current && close()}
    >
      <h2>
        {text().title} <small>{text().for}</small>
      </h2>
      {loaded.error && <ErrorNotice error={loaded.error} again={loaded.again} />}
      {list?.length === 0 && <p class="remark">{text().none}</p>}
      <ul>
        {list?.map((view) => (
          <Row
            key={view.name}
            view={view}
            change={change}
            onDeleted={setChanged}
            choose={() => {
              close();
              go(withPrefix(view.path));
            }}
          />
        ))}
      </ul>
      <form onSubmit={(event) => void keep(event)}>
        <label>
          {text().name}
          <input
            value={name}
            maxLength={100}
            required
            onInput={(event) => {
              setName(event.currentTarget.value);
              setProblem('');
            }}
          />
        </label>
        <button class="act" type="submit">
          {isTaken ? text().replace : text().save}
        </button>
        <button class="act" type="button" onClick={close}>
          {text().close}
        </button>
      </form>
      {problem && (
        <p class="error-text" role="alert">
          <b>{problem}</b>
        </p>
      )}
    </dialog>
  );
}

interface Listed {
  view: View;
  choose: () => void;
  /** Says whether it went well. */
  change: (make: () => Promise<View[]>) => Promise<boolean>;
  /** Gets the views that are left. */
  onDeleted: (left: View[]) => void;
}

function Row({ view, choose, change, onDeleted }: Listed) {
  const [state, setState] = useState<'calm' | 'renaming' | 'deleting'>('calm');
  const [name, setName] = useState(view.name);
  const { path, query, start, since } = partsOf(view);
  const page = pages.find((one) => path === one.path || path.startsWith(`${one.path}/`));
  const about = page?.name ?? pages.find((one) => one.path === page?.under)?.name;
  const time = start ? dateTime(Date.parse(start)) : since ? text().last(spelled(since)) : '';
  const rename = async (event: Event) => {
    event.preventDefault();
    if (await change(() => save({ ...view, name }, view.name))) setState('calm');
  };
  if (state === 'renaming') {
    return (
      <li>
        <form onSubmit={(event) => void rename(event)}>
          <input
            aria-label={`${text().renamed} ${view.name}`}
            value={name}
            maxLength={100}
            required
            autofocus
            ref={(input) => input?.focus()}
            onInput={(event) => setName(event.currentTarget.value)}
            onKeyDown={(event) => {
              if (event.key === 'Escape') {
                event.preventDefault();
                setState('calm');
              }
            }}
          />
          <button class="act" type="submit">
            {text().save}
          </button>
        </form>
      </li>
    );
  }
  return (
    <li>
      <a
        href={withPrefix(view.path)}
        onClick={(event) => {
          if (!event.ctrlKey && !event.metaKey && !event.shiftKey) {
            event.preventDefault();
            choose();
          }
        }}
      >
        <b>{view.name}</b> <span>{[about?.[language.value], query, time].filter(Boolean).join(', ')}</span>
      </a>
      <button type="button" aria-label={`${text().rename}: ${view.name}`} onClick={() => setState('renaming')}>
        {text().rename}
      </button>
      <button type="button" aria-label={`${text().delete}: ${view.name}`} onClick={() => setState('deleting')}>
        {text().delete}
      </button>
      {state === 'deleting' && (
        <Confirm
          question={text().question(view.name)}
          yes={text().sure}
          run={() => remove(view.name).then(onDeleted)}
          close={() => setState('calm')}
        />
      )}
    </li>
  );
}
