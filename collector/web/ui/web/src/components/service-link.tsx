// The name of a service in its colour, as a link to its page.
import { toService } from './finding-text';
import { legible } from './message';
import { colourOf } from '../lib/services';

export function ServiceLink({ service, colour = colourOf(service) }: { service: string; colour?: string }) {
  return (
    <a class={colour} href={toService(service)} title={legible(service)}>
      {legible(service)}
    </a>
  );
}
