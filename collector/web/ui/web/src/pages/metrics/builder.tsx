// Controls that change the query of one metric: its function, its filters, and the labels that it is split by.
import { useState } from 'preact/hooks';
import { count } from '../../frame/figures';
import { useLoad } from '../../frame/load';
import { range } from '../../frame/range';
import { ErrorNotice } from '../../components/error-notice';
import {
  functionsOf,
  recognised,
  seriesIn,
  splitBy,
  written,
  type Built,
  type Filter,
  type FunctionName,
} from './built';
import { labelNames, labelValues, metrics, VALUES_MAX } from './calls';
import { text } from './texts';

interface BuilderProps {
  query: string;
  run: (query: string) => void;
}

/** Shows nothing for a query that the controls cannot express. */
export function Builder({ query, run }: BuilderProps) {
  const family = seriesIn(query)?.replace(/_(bucket|sum|count)$/, '');
  const selector = `{__name__=~"${family}(_bucket|_sum|_count)?"}`;
  const key = family ? `${family} ${JSON.stringify(range())}` : null;
  const found = useLoad(key, (signal) => metrics(range(), selector, signal));
  const built = found.value && recognised(query, found.value);
  if (!built) return found.isLoading && !found.of?.startsWith(`${family} `) ? <div class="builder" /> : null;
  return <Controls key={family} built={built} selector={selector} change={(next) => run(written(next))} />;
}

function Controls({ built, selector, change }: { built: Built; selector: string; change: (next: Built) => void }) {
  const { metric, filters, by, fn } = built;
  const names = useLoad(JSON.stringify(range()), (signal) => labelNames(selector, range(), signal));
  // A filter joins the query once it has a value.
  const [draft, setDraft] = useState<Omit<Filter, 'value'> | null>(null);
  const labels = (names.value ?? []).filter(
    (name) => /^(?!__)\w+$/.test(name) && !(name === 'le' && metric.type === 'histogram'),
  );
  const setFilter = (index: number, ...filter: Filter[]) =>
    change({ ...built, filters: filters.toSpliced(index, 1, ...filter) });
  return (
    <div class="builder" role="group" aria-label={text().builder}>
      <label>
        {text().fn}
        <select
          class="choice"
          value={fn}
          onChange={(event) => change({ ...built, fn: event.currentTarget.value as FunctionName })}
        >
          {functionsOf(metric).map((name) => (
            <option key={name} value={name}>
              {text().functions[name] ?? name}
            </option>
          ))}
        </select>
      </label>
      <div>
        {text().filter}
        {filters.map((filter, index) => (
          <Condition
            key={`${index} ${filter.label}`}
            selector={selector}
            filter={filter}
            change={(changes) => setFilter(index, { ...filter, ...changes })}
            remove={() => setFilter(index)}
          />
        ))}
        {draft && (
          <Condition
            key={`${filters.length} ${draft.label}`}
            selector={selector}
            filter={draft}
            change={({ value, ...changes }) => {
              setDraft(value === undefined ? { ...draft, ...changes } : null);
              if (value !== undefined) setFilter(filters.length, { ...draft, value });
            }}
            remove={() => setDraft(null)}
          />
        )}
        <AddLabel name={text().addFilter} labels={labels} add={(label) => setDraft({ label, operator: '=' })} />
      </div>
      <div>
        {text().split}
        {by.map((label) => (
          <span key={label}>
            <code>{label}</code>
            <Remove
              name={text().removeSplit(label)}
              remove={() =>
                change(
                  splitBy(
                    built,
                    by.filter((one) => one !== label),
                  ),
                )
              }
            />
          </span>
        ))}
        <AddLabel
          name={text().addSplit}
          labels={labels.filter((label) => !by.includes(label))}
          add={(label) => change(splitBy(built, [...by, label]))}
        />
      </div>
      {names.error && <ErrorNotice error={names.error} again={names.again} />}
    </div>
  );
}

function AddLabel({ name, labels, add }: { name: string; labels: string[]; add: (label: string) => void }) {
  const choose = ({ currentTarget: select }: { currentTarget: HTMLSelectElement }) => {
    add(select.value);
    select.value = '';
  };
  return (
    <select class="choice add" aria-label={name} disabled={labels.length === 0} onChange={choose}>
      <option value="">{text().addLabel}</option>
      {labels.map((label) => (
        <option key={label}>{label}</option>
      ))}
    </select>
  );
}

function Remove({ name, remove }: { name: string; remove: () => void }) {
  return (
    <button type="button" aria-label={name} title={name} onClick={remove}>
      ×
    </button>
  );
}

interface ConditionProps {
  selector: string;
  filter: Omit<Filter, 'value'> & { value?: string };
  change: (changes: Partial<Filter>) => void;
  remove: () => void;
}

function Condition({ selector, filter: { label, operator, value }, change, remove }: ConditionProps) {
  const offered = useLoad(JSON.stringify(range()), (signal) => labelValues(selector, label, range(), signal));
  // A query that was edited may have any operator and any value.
  const operators = [...new Set(['=', '!=', operator])];
  const values = [...new Set([...(offered.value ?? []), ...(value === undefined ? [] : [value])])];
  return (
    <span>
      <code>{label}</code>
      <select
        class="choice"
        aria-label={text().operatorFor(label)}
        value={operator}
        onChange={(event) => change({ operator: event.currentTarget.value })}
      >
        {operators.map((one) => (
          <option key={one}>{one}</option>
        ))}
      </select>
      <select
        class="choice"
        aria-label={text().valueFor(label)}
        value={value ?? ''}
        onChange={(event) => change({ value: event.currentTarget.value })}
      >
        {value === undefined && <option value="">{text().chooseValue}</option>}
        {values.map((one) => (
          <option key={one} value={one}>
            {one || '""'}
          </option>
        ))}
        {offered.value?.length === VALUES_MAX && <option disabled>{text().moreValues(count(VALUES_MAX))}</option>}
      </select>
      <Remove name={text().removeFilter(label)} remove={remove} />
      {offered.error && <ErrorNotice error={offered.error} again={offered.again} />}
    </span>
  );
}
