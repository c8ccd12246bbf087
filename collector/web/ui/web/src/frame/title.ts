// The name of the tab: what the page is about, then the product.
import { useEffect } from 'preact/hooks';

export function useTitle(about: string): void {
  useEffect(() => {
    document.title = about ? `${about.slice(0, 80)} - Outrigger` : 'Outrigger';
  }, [about]);
}
