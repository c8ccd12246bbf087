// The editor in the query box. It lives in a shadow root and uses adopted style sheets, because the content security policy
// forbids style elements. It inherits its colours from the page's CSS variables.
import {
  autocompletion,
  closeCompletion,
  startCompletion,
  type CompletionContext,
  type CompletionResult,
} from '@codemirror/autocomplete';
import { defaultKeymap, history, historyKeymap } from '@codemirror/commands';
import { Compartment, EditorState, Prec, StateEffect, StateField, type Extension } from '@codemirror/state';
import {
  Decoration,
  EditorView,
  keymap,
  placeholder,
  ViewPlugin,
  type DecorationSet,
  type ViewUpdate,
} from '@codemirror/view';
import { placeAt, tokens, type Place } from './query-syntax';

export interface Suggestion {
  /** What is written when it is chosen. */
  text: string;
  /** What is read in the list; the text unless given. */
  label?: string;
  detail?: string;
}
export type Complete = (place: Place, query: string) => Promise<Suggestion[]>;

export interface Wanted {
  parent: HTMLElement;
  text: string;
  label: string;
  hint: string;
  run: (text: string) => void;
  complete: Complete;
  /** Colours and completion of another language than that of searches. */
  language?: Extension;
}

export interface Editor {
  setText: (text: string) => void;
  setLabel: (label: string, hint: string) => void;
  /** Marks what the server did not understand. */
  mark: (range: { from: number; to: number } | null) => void;
  focus: () => void;
  destroy: () => void;
}

const colours = ViewPlugin.fromClass(
  class {
    decorations: DecorationSet;
    constructor(view: EditorView) {
      this.decorations = paint(view.state);
    }
    update(update: ViewUpdate) {
      if (update.docChanged) this.decorations = paint(update.state);
    }
  },
  { decorations: (plugin) => plugin.decorations },
);

const FIELD = Decoration.mark({ class: 'f' });
const OPERATOR = Decoration.mark({ class: 'o' });

function paint(state: EditorState): DecorationSet {
  const marks = tokens(state.doc.toString()).flatMap(({ start, end, kind }) =>
    kind === 'text' ? [] : [(kind === 'field' ? FIELD : OPERATOR).range(start, end)],
  );
  return Decoration.set(marks, true);
}

const setMark = StateEffect.define<{ from: number; to: number } | null>();
const BAD = Decoration.mark({ class: 'bad' });
const queryError = StateField.define<DecorationSet>({
  create: () => Decoration.none,
  update(marks, transaction) {
    // Editing the query clears the mark of the previous error.
    let next = transaction.docChanged ? Decoration.none : marks;
    for (const effect of transaction.effects) {
      if (!effect.is(setMark)) continue;
      const length = transaction.state.doc.length;
      const to = effect.value ? Math.min(effect.value.to, length) : 0;
      const from = effect.value ? Math.min(effect.value.from, Math.max(0, to - 1)) : 0;
      next = to > from ? Decoration.set([BAD.range(from, to)]) : Decoration.none;
    }
    return next;
  },
  provide: (field) => EditorView.decorations.from(field),
});

/**
 * Replaces a selection before the browser does. Chromium would copy the colour of the old text into a `style` attribute, which the
 * content security policy forbids.
 */
const typingOverSelection = EditorView.domEventHandlers({
  beforeinput({ inputType, data }, view) {
    if (inputType !== 'insertText' || data === null || view.state.selection.main.empty) return false;
    view.dispatch(view.state.replaceSelection(data), { userEvent: 'input.type' });
    return true;
  },
  compositionstart(_, view) {
    if (!view.state.selection.main.empty) view.dispatch(view.state.replaceSelection(''), { userEvent: 'delete' });
    return false;
  },
});

const look = EditorView.theme({
  '&': { font: 'var(--t-query)/24px var(--code)', color: 'var(--ink)', backgroundColor: 'transparent' },
  '&.cm-focused': { outline: 'none' },
  '.cm-scroller': { fontFamily: 'inherit', lineHeight: 'inherit', overflow: 'visible' },
  '.cm-content': { padding: '0', caretColor: 'var(--accent)' },
  '.cm-line': { padding: '0' },
  '.cm-placeholder': { color: 'var(--ink-3)' },
  '.f': { color: 'var(--accent)' },
  '.o': { color: 'var(--ink-3)' },
  '.bad': { textDecoration: 'underline wavy var(--error) 1px', textUnderlineOffset: '4px' },
  '.cm-tooltip.cm-tooltip-autocomplete': {
    position: 'absolute !important',
    top: 'calc(100% + 10px) !important',
    left: '-15px !important',
    bottom: 'auto !important',
    width: 'min(560px, 100% + 16px)',
    zIndex: 3,
    backgroundColor: 'var(--field)',
    border: '1px solid var(--accent)',
    borderTopColor: 'var(--line)',
    borderRadius: '0 0 var(--r) var(--r)',
    padding: '4px 0',
  },
  '.cm-tooltip.cm-tooltip-autocomplete > ul': {
    fontFamily: 'inherit',
    maxHeight: '264px',
    maxWidth: 'none',
    width: '100%',
  },
  '.cm-tooltip.cm-tooltip-autocomplete > ul > li': {
    display: 'flex',
    padding: '0 14px',
    fontSize: 'var(--t-body)',
    lineHeight: '24px',
  },
  '.cm-tooltip-autocomplete > ul > li[aria-selected]': { backgroundColor: 'var(--tint)', color: 'var(--ink)' },
  '.cm-completionLabel': { flex: '1', overflow: 'hidden', textOverflow: 'ellipsis' },
  '.cm-completionMatchedText': { textDecoration: 'none', color: 'var(--accent)' },
  '.cm-completionDetail': { fontStyle: 'normal', fontFamily: 'var(--text)', color: 'var(--ink-2)', marginLeft: '16px' },
});

export function edit({ parent, text, label, hint, run, complete, language }: Wanted): Editor {
  const root = parent.shadowRoot ?? parent.attachShadow({ mode: 'open', delegatesFocus: true });
  const labels = new Compartment();
  const labelled = (name: string, shown: string) => [
    EditorView.contentAttributes.of({ 'aria-label': name }),
    placeholder(shown),
  ];
  const source = async (context: CompletionContext): Promise<CompletionResult | null> => {
    const query = context.state.doc.toString();
    const place = placeAt(query, context.pos);
    if (place.of === 'name' && place.typed === '' && !context.explicit) return null;
    const suggestions = await complete(place, query);
    if (context.aborted || suggestions.length === 0) return null;
    return {
      from: place.from,
      filter: false,
      options: suggestions.map(({ text: written, label: shown, detail }) => ({
        label: shown ?? written,
        apply: written,
        ...(detail ? { detail } : {}),
      })),
    };
  };
  const view = new EditorView({
    parent: root as unknown as HTMLElement,
    root,
    state: EditorState.create({
      doc: text,
      extensions: [
        history(),
        autocompletion({
          ...(language ? {} : { override: [source] }),
          icons: false,
          selectOnOpen: false,
          interactionDelay: 0,
          activateOnTypingDelay: 80,
          optionClass: () => '',
        }),
        Prec.high(
          keymap.of([
            // With a chosen suggestion, Enter belongs to the list: its own keys come first.
            {
              key: 'Enter',
              run: (editor) => {
                closeCompletion(editor);
                run(editor.state.doc.toString());
                return true;
              },
            },
            {
              key: 'Mod-Enter',
              run: (editor) => {
                closeCompletion(editor);
                run(editor.state.doc.toString());
                return true;
              },
            },
            {
              key: 'Escape',
              run: (editor) => {
                if (!closeCompletion(editor)) editor.contentDOM.blur();
                return true;
              },
            },
            { key: 'ArrowDown', run: (editor) => editor.state.doc.lines === 1 && startCompletion(editor) },
          ]),
        ),
        keymap.of([...defaultKeymap, ...historyKeymap]),
        EditorView.lineWrapping,
        // A query is one line; a pasted one may come in several.
        EditorState.transactionFilter.of((transaction) => {
          if (!transaction.docChanged || transaction.newDoc.lines === 1) return transaction;
          const whole = transaction.newDoc.toString().replace(/\s*\n\s*/g, ' ');
          return [
            {
              changes: { from: 0, to: transaction.startState.doc.length, insert: whole },
              selection: { anchor: whole.length },
            },
          ];
        }),
        EditorView.contentAttributes.of({ spellcheck: 'false', autocapitalize: 'off', enterkeyhint: 'search' }),
        labels.of(labelled(label, hint)),
        language ?? colours,
        queryError,
        typingOverSelection,
        look,
      ],
    }),
  });
  return {
    setText(next) {
      if (next === view.state.doc.toString()) return;
      view.dispatch({
        changes: { from: 0, to: view.state.doc.length, insert: next },
        selection: { anchor: next.length },
      });
    },
    setLabel: (name, shown) => view.dispatch({ effects: labels.reconfigure(labelled(name, shown)) }),
    mark: (range) => view.dispatch({ effects: setMark.of(range) }),
    focus: () => {
      view.focus();
      view.dispatch({ selection: { anchor: view.state.doc.length } });
    },
    destroy: () => view.destroy(),
  };
}
