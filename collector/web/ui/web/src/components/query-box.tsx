// The query box, with the time picker. The editor loads a moment later; until then a plain field takes the input.
import { useEffect, useRef, useState } from 'preact/hooks';
import type { ComponentChildren } from 'preact';
import { placeOfByte, type ApiError } from '../api/client';
import { useKeys } from '../frame/keys';
import { texts } from '../frame/texts';
import type { Complete, Editor } from '../lib/query-editor';

const text = texts({
  en: { instead: 'Try:' },
  ko: { instead: '추천:' },
});

/** The editor is the largest bundle. It loads after the first responses, so that it does not delay them on a slow network. */
const EDITOR_WAIT_MS = 1500;
let wantEditor = () => {};
const editorWanted = new Promise<void>((resolve) => {
  wantEditor = resolve;
  // A page that came quickly has a line that is fast enough for both.
  setTimeout(resolve, performance.now() > 800 ? EDITOR_WAIT_MS : 0);
});

export interface QueryBoxProps {
  query: string;
  /** For screen readers, and what an empty box says. */
  label: string;
  hint: string;
  run: (query: string) => void;
  complete?: Complete;
  /** The query language; the search language by default. */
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
  query,
  label,
  hint,
  run,
  complete,
  language,
  error,
  isSecond,
  takesFocus = false,
  children,
}: QueryBoxProps) {
  const box = useRef<HTMLDivElement>(null);
  const editor = useRef<Editor | null>(null);
  const [isThere, setThere] = useState(false);
  const early = useRef<HTMLInputElement>(null);
  const latest = useRef({ run, complete, query });
  latest.current = { run, complete, query };
  const queryError = error?.details.parameter === 'q' ? error : undefined;

  useEffect(() => {
    let isGone = false;
    const load = () =>
      Promise.all([
        import('../lib/query-editor'),
        language === 'promql' ? import('../lib/promql').then(({ promql }) => promql()) : undefined,
      ]);
    void editorWanted.then(load).then(([{ edit }, extensions]) => {
      if (isGone || !box.current) return;
      const hasFocus = takesFocus || document.activeElement === early.current;
      editor.current = edit({
        parent: box.current,
        text: early.current?.value ?? latest.current.query,
        label,
        hint,
        ...(extensions ? { language: extensions } : {}),
        run: (requested) => latest.current.run(requested.trim()),
        complete: (place, requested) => latest.current.complete?.(place, requested) ?? Promise.resolve([]),
      });
      setThere(true);
      if (hasFocus) editor.current.focus();
    });
    return () => {
      isGone = true;
      editor.current?.destroy();
    };
  }, []);
  useEffect(() => editor.current?.setText(query), [query]);
  useEffect(() => editor.current?.setLabel(label, hint), [label, hint, isThere]);
  useEffect(() => {
    const { start, end } = queryError?.details ?? {};
    const isPlaced = start !== undefined && end !== undefined;
    editor.current?.mark(
      isPlaced
        ? {
            from: placeOfByte(query, start),
            to: Math.max(placeOfByte(query, end), placeOfByte(query, start) + 1),
          }
        : null,
    );
  }, [queryError, isThere]);
  const focus = () => {
    wantEditor();
    (editor.current ?? early.current)?.focus();
  };
  useKeys(isSecond ? {} : { '/': focus });

  const suggestion = queryError?.details.suggestion;
  const mend = () => {
    const { start = 0, end = 0 } = queryError?.details ?? {};
    run(query.slice(0, placeOfByte(query, start)) + suggestion + query.slice(placeOfByte(query, end)));
  };
  return (
    <>
      <div class={isSecond ? 'query-bar second' : 'query-bar'} role="search" aria-label={label}>
        <div class="q" ref={box}>
          {!isThere && (
            <input
              key={query}
              ref={early}
              aria-label={label}
              placeholder={hint}
              defaultValue={query}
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
      {queryError && (
        <p class="error-text" role="alert">
          <b>{queryError.text}</b>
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
