// All keys, as `?` shows them.
import { useEffect, useRef } from 'preact/hooks';
import { pages } from '../pages';
import { hasLetters, showsKeys, switchLetters } from './keys';
import { language, texts } from './texts';

const text = texts({
  en: {
    title: 'Keyboard shortcuts',
    close: 'Close',
    off: 'Turn off single-key shortcuts',
    on: 'Turn on single-key shortcuts',
    keys: [
      ['Ctrl K', 'find anything by name'],
      ['/', 'focus the search box'],
      ['Esc', 'leave the search box, or close'],
      ['j  k', 'next and previous'],
      ['Enter', 'open'],
      ['Shift C', 'show log context'],
      ['f', 'live tail'],
      ['w', 'wrap long lines'],
      ['[  ]', 'move the time range back or forward'],
      ['-', 'widen the time range'],
      ['n  p', 'next and previous match in a trace'],
      ['e', 'collapse a trace'],
      ['z', 'zoom to a span and back'],
      ['c', 'find common attributes'],
      ['y', 'copy as text'],
      ['l', 'copy incident link'],
      ['r', 'open alert runbook'],
      ['v', 'saved views'],
      ['?', 'show shortcuts'],
    ],
  },
  ko: {
    title: '단축키',
    close: '닫기',
    off: '단일 키 단축키 끄기',
    on: '단일 키 단축키 켜기',
    keys: [
      ['Ctrl K', '이름으로 찾기'],
      ['/', '검색창으로 이동'],
      ['Esc', '검색창에서 나가기, 닫기'],
      ['j  k', '다음, 이전'],
      ['Enter', '열기'],
      ['Shift C', '컨텍스트 보기'],
      ['f', '실시간 로그'],
      ['w', '자동 줄 바꿈'],
      ['[  ]', '시간 범위 앞뒤로 이동'],
      ['-', '시간 범위 넓히기'],
      ['n  p', '트레이스에서 다음, 이전 검색 결과'],
      ['e', '트레이스 접기'],
      ['z', '스팬으로 확대, 전체 보기'],
      ['c', '공통 속성 찾기'],
      ['y', '텍스트로 복사'],
      ['l', '인시던트 링크 복사'],
      ['r', '알림의 런북 열기'],
      ['v', '저장된 보기'],
      ['?', '단축키 보기'],
    ],
  },
});

export function KeyList() {
  const dialog = useRef<HTMLDialogElement>(null);
  useEffect(() => dialog.current?.showModal(), []);
  const close = () => {
    showsKeys.value = false;
  };
  return (
    <dialog
      ref={dialog}
      class="keys"
      aria-label={text().title}
      onClose={close}
      onClick={(event) => event.target === dialog.current && close()}
    >
      <h2>{text().title}</h2>
      <dl>
        {text().keys.map(([key, meaning]) => (
          <div key={key}>
            <dt>{key}</dt>
            <dd>{meaning}</dd>
          </div>
        ))}
        {pages.map(
          (page) =>
            page.key &&
            page.name && (
              <div key={page.path}>
                <dt>g {page.key}</dt>
                <dd>{page.name[language.value]}</dd>
              </div>
            ),
        )}
      </dl>
      <p>
        <button class="act" type="button" onClick={switchLetters}>
          {hasLetters.value ? text().off : text().on}
        </button>
        <button class="act" type="button" onClick={close}>
          {text().close}
        </button>
      </p>
    </dialog>
  );
}
