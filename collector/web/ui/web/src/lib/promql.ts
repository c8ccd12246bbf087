// PromQL in the query box: its colours, and completion of functions, metrics and labels as the server has them.
import { HighlightStyle, syntaxHighlighting } from '@codemirror/language';
import type { Extension } from '@codemirror/state';
import { tags } from '@lezer/highlight';
import { PromQLExtension } from '@prometheus-io/codemirror-promql';
import { fetchForTenant } from '../api/client';

const colours = HighlightStyle.define([
  { tag: [tags.labelName, tags.variableName], color: 'var(--accent)' },
  {
    tag: [
      tags.operator,
      tags.modifier,
      tags.operatorKeyword,
      tags.paren,
      tags.brace,
      tags.squareBracket,
      tags.separator,
    ],
    color: 'var(--ink-3)',
  },
]);

export function promql(): Extension {
  // The server checks a query when it is run, and marks the place; a second opinion while typing would only disturb.
  const language = new PromQLExtension().activateLinter(false).setComplete({
    remote: { url: '', fetchFn: (path, init) => fetchForTenant(String(path), init), httpMethod: 'GET' },
  });
  return [language.asExtension(), syntaxHighlighting(colours)];
}
