// A button that copies a text and says so.
import { useState } from 'preact/hooks';
import { copy } from '../frame/copy';
import { useKeys } from '../frame/keys';
import { texts } from '../frame/texts';

const text = texts({ en: { copy: 'Copy', copied: 'Copied' }, ko: { copy: '복사', copied: '복사됨' } });

export interface Copied {
  value: string;
  /** The key that does the same, printed beside it. */
  hint?: string;
  /** Whether this button handles the key; otherwise the surrounding view does. */
  hasKey?: boolean;
  /** What the button says, if not just “Copy”. */
  label?: string;
}

export function CopyText({ value, hint, hasKey, label }: Copied) {
  const [isCopied, setCopied] = useState(false);
  const put = () => {
    void copy(value).then(setCopied);
    setTimeout(() => setCopied(false), 1500);
  };
  useKeys(hasKey && hint ? { [hint]: put } : {});
  return (
    <button class="act" type="button" onClick={put}>
      {isCopied ? text().copied : (label ?? text().copy)}
      {hint && (
        <>
          {' '}
          <kbd>{hint}</kbd>
        </>
      )}
    </button>
  );
}
