// Text that is selected in a record can be looked for: the offer stands beside the selection.
import { useEffect, useState } from 'preact/hooks';
import { and, phrase } from '../../lib/query-syntax';
import { text } from './texts';

interface Offer {
  text: string;
  left: number;
  top: number;
}

export function Selected({ q, run }: { q: string; run: (q: string) => void }) {
  const [offer, setOffer] = useState<Offer | null>(null);
  useEffect(() => {
    const look = () => {
      const selection = getSelection();
      const chosen = selection?.toString().trim() ?? '';
      const node = selection?.anchorNode;
      const isRecord =
        node instanceof Node &&
        (node instanceof Element ? node : node.parentElement)?.closest('.log p, .log pre, .log dd') !== null;
      if (!selection || selection.isCollapsed || !isRecord || chosen.length < 2 || chosen.length > 200)
        return setOffer(null);
      const box = selection.getRangeAt(0).getBoundingClientRect();
      return setOffer({ text: chosen, left: Math.min(box.left, innerWidth - 240), top: box.bottom + 2 });
    };
    const hide = () => setOffer(null);
    document.addEventListener('pointerup', look);
    document.addEventListener('scroll', hide, { passive: true });
    return () => {
      document.removeEventListener('pointerup', look);
      document.removeEventListener('scroll', hide);
    };
  }, []);
  if (!offer) return null;
  const find = () => {
    getSelection()?.removeAllRanges();
    setOffer(null);
    run(and(q, phrase(offer.text)));
  };
  return (
    <button
      type="button"
      class="selected act"
      style={{ left: `${offer.left}px`, top: `${offer.top}px` }}
      onPointerDown={(event) => event.preventDefault()}
      onClick={find}
    >
      {text().find} “{offer.text.length > 32 ? `${offer.text.slice(0, 32)}…` : offer.text}”
    </button>
  );
}
