// Whether the screen is narrow, for layout that a style sheet cannot do.

/** Below this width the style sheets switch to their narrow layout. */
export function isNarrow(): boolean {
  return matchMedia('(max-width: 720px)').matches;
}
