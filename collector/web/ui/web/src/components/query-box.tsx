// The query box, with the time picker. The editor loads a moment later; until then a plain field takes the input.
import { useEffect, useRef, useState } from 'preact/hooks';
import type { ComponentChildren } from 'preact';
import { placeOfByte, type ApiError } from '../api/client';
import { useKeys } from '../frame/keys';
import { texts } from '../frame/texts';
import type { Complete, Editor } from './query-editor';
import { said } from './error-messages';

const text = texts({
  en: { instead: 'Instead:' },
  ko: { instead: '대신:' },
});

/** The editor is larger than all the rest of a page. On a slow line it would hold up the first answers, so it waits for them. */
const EDITOR_WAIT_MS = 1500;
let wantEditor = () => {};
const editorWanted = new Promise<void>((resolve) => {
  wantEditor = resolve;
  // A page that came quickly has a line that is fast enough for both.
  setTimeout(resolve, performance.now() > 800 ? EDITOR_WAIT_MS : 0);
});

export interface Asked {
  question: string;
  /** For screen readers, and what an empty box says. */
  label: string;
  hint: string;
  run: (question: string) => void;
  complete?: Complete;
  /** What the question is written in; the search language unless it says so. */
  language?: 'promql';
  /** What the server did not understand of it. */
  error?: ApiError | undefined;
  /** A further line of the box above it, which keeps the key `/`. */
  isSecond?: boolean;
  takesFocus?: boolean;
  /** The time, at the right end of the box. */
  children?: ComponentChildren;
}

export function QueryBox({
  question,
  label,
  hint,
  run,
  complete,
  language,
  error,
  isSecond,
  takesFocus = false,
  children,
}: Asked) {
  const box = useRef<HTMLDivElement>(null);
  const editor = useRef<Editor | null>(null);
  const [isThere, setThere] = useState(false);
  const early = useRef<HTMLInputElement>(null);
  const latest = useRef({ run, complete, question });
  latest.current = { run, complete, question };
  const mistake = error?.mistake.parameter === 'q' ? error : undefined;

  useEffect(() => {
    let isGone = false;
    const load = () =>
      Promise.all([
        import('./query-editor'),
        language === 'promql' ? import('./promql').then(({ promql }) => promql()) : undefined,
      ]);
    void editorWanted.then(load).then(([{ edit }, extensions]) => {
      if (isGone || !box.current) return;
      const hasFocus = takesFocus || document.activeElement === early.current;
      editor.current = edit({
        parent: box.current,
        text: early.current?.value ?? latest.current.question,
        label,
        hint,
        ...(extensions ? { language: extensions } : {}),
        run: (asked) => latest.current.run(asked.trim()),
        complete: (place, asked) => latest.current.complete?.(place, asked) ?? Promise.resolve([]),
      });
      setThere(true);
      if (hasFocus) editor.current.focus();
    });
    return () => {
      isGone = true;
      editor.current?.destroy();
    };
  }, []);
  useEffect(() => editor.current?.setText(question), [question]);
  useEffect(() => editor.current?.setLabel(label, hint), [label, hint, isThere]);
  useEffect(() => {
    const { start, end } = mistake?.mistake ?? {};
    const isPlaced = start !== undefined && end !== undefined;
    editor.current?.mark(
      isPlaced
        ? {
            from: placeOfByte(question, start),
            to: Math.max(placeOfByte(question, end), placeOfByte(question, start) + 1),
          }
        : null,
    );
  }, [mistake, isThere]);
  const focus = () => {
    wantEditor();
    (editor.current ?? early.current)?.focus();
  };
  useKeys(isSecond ? {} : { '/': focus });

  const suggestion = mistake?.mistake.suggestion;
  const mend = () => {
    const { start = 0, end = 0 } = mistake?.mistake ?? {};
    run(question.slice(0, placeOfByte(question, start)) + suggestion + question.slice(placeOfByte(question, end)));
  };
  return (
    <>
      <div class={isSecond ? 'ask second' : 'ask'} role="search" aria-label={label}>
        <div class="q" ref={box}>
          {!isThere && (
            <input
              key={question}
              ref={early}
              aria-label={label}
              placeholder={hint}
              defaultValue={question}
              onFocus={wantEditor}
              onKeyDown={(event) =>
                event.key === 'Enter' && !event.isComposing && run(event.currentTarget.value.trim())
              }
            />
          )}
        </div>
        {!isSecond && <kbd>/</kbd>}
        {children}
      </div>
      {mistake && (
        <p class="mistake" role="alert">
          <b>{said(mistake.message)}</b>
          {suggestion && (
            <>
              {' '}
              {text().instead}{' '}
              <button type="button" class="act" onClick={mend}>
                <code>{suggestion}</code>
              </button>
            </>
          )}
        </p>
      )}
    </>
  );
}
