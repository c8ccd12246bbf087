import { render } from 'preact';
import { useState } from 'preact/hooks';
import { act } from 'preact/test-utils';
import { afterEach, expect, test, vi } from 'vitest';
import { ApiError } from '../api/client';
import { Confirm } from './confirm';

function Deletion({ run }: { run: () => Promise<void> }) {
  const [isAsking, setAsking] = useState(false);
  return (
    <>
      <button type="button" onClick={() => setAsking(!isAsking)}>
        Delete
      </button>
      {isAsking && <Confirm question="Delete it?" yes="Yes" run={run} close={() => setAsking(false)} />}
    </>
  );
}

/** `detail` counts the clicks of a double click. */
async function click(label: string, detail = 1): Promise<void> {
  const button = [...document.querySelectorAll('button')].find(({ textContent }) => textContent === label);
  await act(() => void button?.dispatchEvent(new MouseEvent('click', { bubbles: true, detail })));
}

afterEach(() => render(null, document.body));

test.each(['Delete', 'Yes'])('the second click of a double click does nothing on %s', async (underPointer) => {
  const run = vi.fn(() => Promise.resolve());
  render(<Deletion run={run} />, document.body);
  await click('Delete');
  await click(underPointer, 2);
  expect(run).not.toHaveBeenCalled();
  await click('Yes');
  expect(run).toHaveBeenCalledOnce();
});

test('a change without a response promises no retry', async () => {
  render(<Deletion run={() => Promise.reject(new ApiError(0, ''))} />, document.body);
  await click('Delete');
  await click('Yes');
  await expect.poll(() => document.querySelector('[role=alert]')?.textContent).toContain('may or may not');
});
