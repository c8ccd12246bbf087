import { render } from 'preact';
import { expect, test } from 'vitest';
import { useLoad } from './load';

test('an old answer never looks like that of a new question', async () => {
  const seen: string[] = [];
  function View({ asked }: { asked: string }) {
    const { value, isLoading } = useLoad(asked, () => Promise.resolve(`answer to ${asked}`));
    seen.push(`${asked}: ${value ?? 'nothing'}${isLoading ? ', loading' : ''}`);
    return null;
  }
  const root = document.createElement('div');
  for (const asked of ['one', 'two']) {
    render(<View asked={asked} />, root);
    await expect.poll(() => seen.at(-1)).toBe(`${asked}: answer to ${asked}`);
  }
  expect(seen).toContain('two: answer to one, loading');
  expect(seen).not.toContain('two: answer to one');
});

test('what is held keeps its answer, is given up while it runs, and is not asked twice', async () => {
  const asked: string[] = [];
  const given: string[] = [];
  let shown = '';
  function View({ of }: { of: string | undefined }) {
    const { value, isLoading } = useLoad(of, async (signal) => {
      asked.push(String(of));
      signal.addEventListener('abort', () => given.push(String(of)));
      if (of === 'slow') await new Promise(() => undefined);
      return `answer to ${of}`;
    });
    shown = `${value}${isLoading ? ', loading' : ''}`;
    return null;
  }
  const root = document.createElement('div');
  const draw = async (of: string | undefined, wanted: string) => {
    render(<View of={of} />, root);
    await expect.poll(() => shown).toBe(wanted);
  };
  await draw('one', 'answer to one');
  await draw('slow', 'answer to one, loading');
  await draw(undefined, 'answer to one');
  expect(given).toContain('slow');
  await draw('one', 'answer to one');
  expect(asked).toEqual(['one', 'slow']);
});
