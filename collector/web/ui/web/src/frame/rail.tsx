// The rail: all pages, who is signed in, what language and theme they are shown in, and the keys.
import { useEffect, useRef } from 'preact/hooks';
import { environment, wantsSignIn } from '../api/client';
import { pages } from '../pages';
import { EnvironmentChoice } from './environment';
import { showsFinder, showsKeys } from './keys';
import type { Page } from './page';
import { IncidentCount, FiringCount, SavedViews, useIsSettled } from './rail-counts';
import { href } from './router';
import { Account } from './sign-in';
import { language, setLanguage, texts } from './texts';
import { switchTheme, theme } from './theme';
import { showsViews } from './views';

const text = texts({
  en: { pages: 'Pages', find: 'Find', views: 'Views', keys: 'Shortcuts', dark: 'Dark', light: 'Light' },
  ko: { pages: '페이지', find: '찾기', views: '저장된 보기', keys: '단축키', dark: '다크', light: '라이트' },
});

const FIND_KEY = /Mac|iPhone|iPad/.test(navigator.userAgent) ? '⌘ K' : 'Ctrl K';

export function Rail({ current }: { current: Page | undefined }) {
  const at = current?.under ?? current?.path;
  const other = language.value === 'en' ? 'ko' : 'en';
  const loads = useIsSettled() && !wantsSignIn.value;
  const list = useRef<HTMLDivElement>(null);
  // On a narrow screen the pages and settings are one line, which scrolls.
  useEffect(() => {
    const here = list.current?.querySelector<HTMLElement>('[aria-current]');
    if (list.current && here)
      list.current.scrollLeft = here.offsetLeft - (list.current.clientWidth - here.offsetWidth) / 2;
  }, [at]);
  return (
    <nav class="rail" aria-label={text().pages}>
      <a class="mark" href={href('/')}>
        <svg viewBox="0 0 14 18" aria-hidden="true">
          <path d="M3 2.5v13" stroke-width="4" stroke-linecap="round" />
          <path d="M12 5v8" stroke-width="2" stroke-linecap="round" />
          <path d="M3 7h9M3 11h9" />
        </svg>
        Outrigger
      </a>
      <button
        class="opener"
        type="button"
        aria-haspopup="dialog"
        aria-keyshortcuts="Control+K Meta+K"
        onClick={() => {
          showsFinder.value = true;
        }}
      >
        {text().find} <kbd>{FIND_KEY}</kbd>
      </button>
      <EnvironmentChoice />
      <div ref={list} class="places">
        <ul>
          {pages.map(
            (page) =>
              page.name && (
                <li key={page.path}>
                  <a href={href(page.path)} aria-current={page.path === at ? 'page' : undefined}>
                    {page.name[language.value]}
                  </a>
                  {loads &&
                    (page.path === '/incidents' ? (
                      <IncidentCount key={environment.value} />
                    ) : (
                      page.path === '/alerts' && <FiringCount key={environment.value} />
                    ))}
                </li>
              ),
          )}
          <li class="views">
            <button
              type="button"
              aria-haspopup="dialog"
              onClick={() => {
                showsViews.value = true;
              }}
            >
              {text().views}
            </button>{' '}
            <kbd>v</kbd>
          </li>
          {loads && <SavedViews />}
        </ul>
        <Account />
        <ul class="end">
          <li>
            <button type="button" onClick={switchTheme}>
              {theme() === 'dark' ? text().light : text().dark}
            </button>
          </li>
          <li>
            <button type="button" lang={other} onClick={() => setLanguage(other)}>
              {other === 'ko' ? '한국어' : 'English'}
            </button>
          </li>
          <li>
            <button
              type="button"
              onClick={() => {
                showsKeys.value = true;
              }}
            >
              {text().keys}
            </button>{' '}
            <kbd>?</kbd>
          </li>
        </ul>
      </div>
    </nav>
  );
}
