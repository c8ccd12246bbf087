// The headers and the payload of a waiting message or of a dead letter.
import { bytes } from '../../frame/figures';
import { binarySizeOf, headersOf, payloadOf, type Message } from './calls';
import { text } from './texts';

/** `error` is what the last consumer reported. */
export function Content({ message, error }: { message: Message; error?: string }) {
  const size = binarySizeOf(message);
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: a region that scrolls must be reachable by keyboard
    <pre class="settings" tabIndex={0}>
      {error && `${error}\n\n`}
      {`${headersOf(message)}\n\n`}
      {size !== undefined && <b>{`${text().binary(bytes(size))}\n`}</b>}
      {payloadOf(message)}
    </pre>
  );
}
