// The frame around every page: the rail, the page itself, the finder, the list of keys and the sign-in.
import type { ComponentType } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { environment, wantsSignIn } from '../api/client';
import { withPrefix } from '../api/prefix';
import { pages } from '../pages';
import { isFile } from './file';
import { FileAlerts, FileLine } from './file-line';
import { Finder } from './finder';
import { KeyList } from './key-list';
import { showsFinder, showsKeys, useKeys, type Keys } from './keys';
import { RETRY_MS } from './load';
import type { Page } from './page';
import { Rail } from './rail';
import { go, href, path } from './router';
import { isForeignTenant } from './session';
import { ForeignTenant, SignIn } from './sign-in';
import { Start } from './start';
import { language, texts } from './texts';
import { ViewList } from './view-list';
import { showsViews } from './views';

const text = texts({
  en: {
    skip: 'Skip to content',
    absent: 'Page not found.',
    toLogs: 'Go to Logs',
    failed: 'This page could not be loaded; the server is unreachable or has been updated.',
    reload: 'Reload',
  },
  ko: {
    skip: '본문으로 건너뛰기',
    absent: '페이지를 찾을 수 없습니다.',
    toLogs: '로그로 이동',
    failed: '페이지를 불러오지 못했습니다. 서버가 응답하지 않거나 업데이트되었습니다.',
    reload: '새로고침',
  },
});

/** The page whose path an address begins with. */
export function pageAt(at: string): Page | undefined {
  return pages.find((page) => at === page.path || at.startsWith(`${page.path}/`));
}

export function App() {
  const page = pageAt(path.value);
  useKeys(keysOfPages());
  useEffect(() => {
    document.documentElement.lang = language.value;
  }, [language.value]);
  return (
    <>
      <a class="skip" href="#content" onClick={skipToContent}>
        {text().skip}
      </a>
      <Rail current={page} />
      <main id="content" tabIndex={-1}>
        {isFile && <FileLine />}
        {wantsSignIn.value ? (
          <SignIn />
        ) : isForeignTenant.value ? (
          <ForeignTenant />
        ) : path.value === '/' ? (
          <Start />
        ) : isFile && page?.path === '/alerts' ? (
          <FileAlerts />
        ) : page ? (
          // Nothing of one environment stays on the screen under the name of another.
          <View key={`${page.path} ${environment.value}`} page={page} />
        ) : (
          <Absent />
        )}
      </main>
      {showsKeys.value && <KeyList />}
      {showsViews.value && !wantsSignIn.value && <ViewList />}
      {showsFinder.value && !wantsSignIn.value && <Finder />}
    </>
  );
}

/** Moves the focus without a step in the history. */
function skipToContent(event: Event): void {
  event.preventDefault();
  document.querySelector('main')?.focus();
}

function keysOfPages(): Keys {
  const keys: Keys = {
    '?': () => {
      showsKeys.value = !showsKeys.value;
    },
    v: () => {
      showsViews.value = true;
    },
  };
  for (const page of pages) {
    if (page.key) keys[`g ${page.key}`] = () => go(href(page.path));
  }
  return keys;
}

const loaded = new Map<string, ComponentType>();

/** Loads a page's code once; the frame stands meanwhile. */
function View({ page }: { page: Page }) {
  const [state, setState] = useState<'loading' | 'there' | 'failed'>(loaded.has(page.path) ? 'there' : 'loading');
  useEffect(() => {
    if (loaded.has(page.path)) return;
    page.load().then(
      (module) => {
        loaded.set(page.path, module.default);
        setState('there');
      },
      () => setState('failed'),
    );
  }, [page]);
  useEffect(() => (state === 'failed' ? reloadWhenBack() : undefined), [state]);
  if (state === 'failed') {
    return (
      <p class="remark">
        {text().failed}{' '}
        <button class="act" type="button" onClick={() => location.reload()}>
          {text().reload}
        </button>
      </p>
    );
  }
  const Content = loaded.get(page.path);
  // A page that has nothing to find wrong still has a name for those who hear it.
  return (
    <>
      {page.name && <h1 class="unseen">{page.name[language.value]}</h1>}
      {Content && <Content />}
    </>
  );
}

/** Reloads once the server responds again, because browsers do not retry a failed module. Returns a function that cancels it. */
function reloadWhenBack(): () => void {
  let wasAway = false;
  const look = () =>
    fetch(withPrefix('/healthz'))
      .then(
        (response) => response.ok,
        () => false,
      )
      .then((isThere) => {
        if (isThere && wasAway) location.reload();
        if (isThere) clearInterval(timer);
        wasAway = !isThere;
      });
  const timer = setInterval(look, RETRY_MS);
  void look();
  return () => clearInterval(timer);
}

function Absent() {
  return (
    <p class="remark">
      {text().absent} <a href={href('/logs')}>{text().toLogs}</a>
    </p>
  );
}
