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
      ['/', 'go to the search box'],
      ['Esc', 'leave the search box, or close'],
      ['j  k', 'next and previous'],
      ['Enter', 'open'],
      ['Shift C', 'records before and after'],
      ['f', 'follow new records'],
      ['w', 'wrap long lines'],
      ['[  ]', 'earlier and later'],
      ['-', 'widen the time range'],
      ['n  p', 'next and previous match in a trace'],
      ['e', 'collapse a trace'],
      ['z', 'zoom to a span and back'],
      ['c', 'find what they have in common'],
      ['y', 'copy as text'],
      ['l', 'copy the link to an incident'],
      ['r', 'open the runbook of an alert'],
      ['v', 'saved views'],
      ['?', 'this list'],
    ],
  },
  ko: {
    title: '단축키',
    close: '닫기',
    off: '한 글자 단축키 끄기',
    on: '한 글자 단축키 켜기',
    keys: [
      ['Ctrl K', '이름으로 찾기'],
      ['/', '검색창으로 이동'],
      ['Esc', '검색창에서 나가기, 닫기'],
      ['j  k', '다음, 이전'],
      ['Enter', '열기'],
      ['Shift C', '앞뒤 레코드'],
      ['f', '새 레코드 실시간 보기'],
      ['w', '자동 줄 바꿈'],
      ['[  ]', '이전 시간, 다음 시간'],
      ['-', '시간 범위 넓히기'],
      ['n  p', '트레이스에서 다음, 이전 검색 결과'],
      ['e', '트레이스 접기'],
      ['z', '스팬으로 확대, 전체 보기'],
      ['c', '공통점 찾기'],
      ['y', '텍스트로 복사'],
      ['l', '인시던트 링크 복사'],
      ['r', '경보의 런북 열기'],
      ['v', '저장된 보기'],
      ['?', '이 목록'],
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
