// Highlights the table row that a link points to.

function reveal(row: HTMLElement | null): void {
  row?.scrollIntoView({ block: 'nearest' });
}

/** Attributes for a row. The function is the same at each render, so the row is scrolled to only once. */
export function sought(isSought: boolean) {
  return isSought ? { 'aria-current': true, ref: reveal } : {};
}
