// The tables of a comparison: conditions with their shares, and steps with their times. The selection is always the upper bar.
import { count, duration, share } from '../../frame/figures';
import { href } from '../../frame/router';
import { coloursAmong } from '../../lib/services';
import { text } from './texts';
import { fieldOf, valueOf, type CompareResponse, type Condition, type Counts } from './words';

interface Listed {
  title: string;
  conditions: Condition[];
  of: Counts;
  chosen?: Condition | undefined;
  /** The links of a row, as words and address. The value leads where the first does. */
  links: (condition: Condition) => [string, string][];
}

function Bars({ selected, others }: Counts) {
  return (
    <td class="bars">
      <i style={{ width: `${selected * 100}%` }} />
      <i style={{ width: `${others * 100}%` }} />
    </td>
  );
}

function Head({ names: [first, second, measure, selected, others] }: { names: string[] }) {
  return (
    <thead>
      <tr>
        <th scope="col">{first}</th>
        <th scope="col">{second}</th>
        <th scope="col">
          {measure}
          <b>{text().theSelected}</b>
          {text().andOthers}
        </th>
        <th scope="col">
          <b>{selected}</b>
        </th>
        <th scope="col">{others}</th>
        <th scope="col">
          <span class="unseen">{text().actions}</span>
        </th>
      </tr>
    </thead>
  );
}

export function Conditions({ title, conditions, of, chosen, links }: Listed) {
  if (conditions.length === 0) return null;
  return (
    <table class="diff">
      <Head names={[title, text().value, text().shareOf, text().of(count(of.selected)), text().of(count(of.others))]} />
      <tbody>
        {conditions.map((one) => (
          <tr key={`${one.field} ${one.value}`} class={one === chosen ? 'chosen' : undefined}>
            <th scope="row">{fieldOf(one)}</th>
            <td>
              <a href={links(one)[0]?.[1] ?? ''}>{valueOf(one)}</a>
            </td>
            <Bars
              selected={one.counts.selected / Math.max(1, of.selected)}
              others={one.counts.others / Math.max(1, of.others)}
            />
            <td>{count(one.counts.selected)}</td>
            <td>{count(one.counts.others)}</td>
            <td>
              <div class="ways">
                {links(one).map(([words, address]) => (
                  <a key={words} href={address}>
                    {words}
                  </a>
                ))}
              </div>
            </td>
          </tr>
        ))}
      </tbody>
    </table>
  );
}

export function Steps({ traces: { steps, compared, totals } }: { traces: NonNullable<CompareResponse['traces']> }) {
  if (steps.length === 0) return null;
  // A step counts by the share of the traces that have it.
  const weights = steps.map((step) => (step.own_nano.selected ?? 0) * step.traces.selected);
  const total = Math.max(
    1,
    weights.reduce((sum, one) => sum + one, 0),
  );
  const most = Math.max(1, ...steps.flatMap(({ own_nano: own }) => [own.selected ?? 0, own.others ?? 0]));
  const colourOf = coloursAmong(steps.map((step) => step.name));
  const took = (nanoseconds: number | null) => (nanoseconds === null ? '–' : duration(nanoseconds));
  return (
    <>
      <table class="diff steps-of">
        <Head names={[text().time, text().part, text().medianOf, text().selected, text().theOthers]} />
        <tbody>
          {steps.map((step, index) => (
            <tr
              key={index}
              class={
                (weights[index] ?? 0) > total / 2 && (step.own_nano.selected ?? 0) > 2 * (step.own_nano.others ?? 0)
                  ? 'chosen'
                  : undefined
              }
            >
              <th scope="row">
                <a href={href(`/trace/${step.trace_id}`)}>
                  <b class={colourOf(step.name)}>{step.name}</b> {step.work}
                </a>
              </th>
              <td>{share((weights[index] ?? 0) / total)}</td>
              <Bars selected={(step.own_nano.selected ?? 0) / most} others={(step.own_nano.others ?? 0) / most} />
              <td>{took(step.own_nano.selected)}</td>
              <td>{took(step.own_nano.others)}</td>
              <td>
                <div class="ways">
                  <a href={href(`/trace/${step.trace_id}`)}>{text().openOne}</a>
                </div>
              </td>
            </tr>
          ))}
        </tbody>
      </table>
      <p class="aside">{text().steps(count(compared.selected), count(compared.others))}</p>
      {totals.steps > steps.length && (
        <p class="cut">{text().longestSteps(count(steps.length), count(totals.steps))}</p>
      )}
    </>
  );
}
