// The controls that rename, move, resize and remove a panel.
import { useState } from 'preact/hooks';
import { Confirm } from '../../components/confirm';
import { asName, NAME_MAX, type Panel } from '../../lib/panels';
import type { Editing } from './editing';
import { keysOf, positionOf, type Change } from './merge';
import { text } from './texts';

/** The media type under which a dragged panel carries its key. */
export const DRAGGED = 'application/x-outrigger-panel';

export interface Controls {
  change: Editing['change'];
  /** Tells screen readers what has happened. */
  announce: (message: string) => void;
  isFirst: boolean;
  isLast: boolean;
}

/** Moves the panel with a key. `target` gets its position and the keys of all panels, and returns the new position. */
export async function movePanel(
  controls: Controls,
  id: string,
  target: (from: number, keys: string[]) => number,
): Promise<void> {
  let to = 0;
  await controls.change({
    description: text().edits.move,
    make: ({ panels }) => {
      const from = positionOf(panels, id);
      to = target(from, keysOf(panels));
      return to < 0 || to >= panels.length || to === from ? undefined : { move_panel: { panel: from, to } };
    },
    onSaved: ({ panels }) => controls.announce(text().moved(panels[to]?.title ?? '', to + 1, panels.length)),
  });
}

export function PanelControls({ id, panel, controls }: { id: string; panel: Panel; controls: Controls }) {
  const [isRemoving, setRemoving] = useState(false);
  const send = (description: string, make: (position: number) => Change) =>
    controls.change({ description, make: ({ panels }) => make(positionOf(panels, id)) });
  const rename = (title: string) =>
    send(text().edits.rename(panel.title, title), (position) => ({ edit_panel: { panel: position, title } }));
  const resize = (size: Partial<Pick<Panel, 'width' | 'height'>>) =>
    send(text().edits.resize(panel.title), (position) => ({ edit_panel: { panel: position, ...size } }));
  const step = async (button: HTMLElement, by: number) => {
    await movePanel(controls, id, (from) => from + by);
    // An element that is moved in the document loses the focus.
    requestAnimationFrame(() => button.focus());
  };
  const drag = (event: DragEvent & { currentTarget: HTMLElement }) => {
    event.dataTransfer?.setData(DRAGGED, id);
    event.dataTransfer?.setDragImage(event.currentTarget.closest('section') ?? event.currentTarget, 0, 0);
  };
  return (
    <>
      <header class="controls">
        <h2 class="unseen">{panel.title}</h2>
        <span class="handle" draggable title={text().drag} aria-hidden="true" onDragStart={drag}>
          ⠿
        </span>
        <NameInput label={text().panelTitle} value={panel.title} save={rename} />
        <button
          type="button"
          class="act"
          aria-label={text().earlier(panel.title)}
          aria-disabled={controls.isFirst}
          onClick={(event) => void step(event.currentTarget, -1)}
        >
          ←
        </button>
        <button
          type="button"
          class="act"
          aria-label={text().later(panel.title)}
          aria-disabled={controls.isLast}
          onClick={(event) => void step(event.currentTarget, 1)}
        >
          →
        </button>
        <Size
          label={text().width}
          value={panel.width}
          names={text().widths}
          choose={(width) => void resize({ width })}
        />
        <Size
          label={text().height}
          value={panel.height}
          names={text().heights}
          choose={(height) => void resize({ height })}
        />
        <button type="button" class="act" onClick={() => setRemoving(true)}>
          {text().remove}
        </button>
      </header>
      {isRemoving && (
        <Confirm
          question={text().removeQuestion(panel.title)}
          yes={text().remove}
          run={() => send(text().edits.remove(panel.title), (position) => ({ remove_panel: { panel: position } }))}
          close={() => setRemoving(false)}
        />
      )}
    </>
  );
}

interface SizeProps {
  label: string;
  value: number;
  names: Record<number, string>;
  choose: (value: number) => void;
}

function Size({ label, value, names, choose }: SizeProps) {
  // A file may set a width that has no name.
  const options = { [value]: `${value}/12`, ...names };
  return (
    <select aria-label={label} value={value} onChange={(event) => choose(Number(event.currentTarget.value))}>
      {Object.entries(options).map(([size, name]) => (
        <option key={size} value={size}>
          {name}
        </option>
      ))}
    </select>
  );
}

/** Saves a name on Enter, or when the focus leaves. Escape restores the saved one, and so does a refusal, whose notice keeps the new name. */
export function NameInput({
  label,
  value,
  save,
}: {
  label?: string;
  value: string;
  save: (name: string) => Promise<void>;
}) {
  // Undefined while the saved name is shown.
  const [typed, setTyped] = useState<string>();
  const commit = async (written: string) => {
    const name = asName(written);
    if (name && name !== value) await save(name);
    setTyped((latest) => (latest === written ? undefined : latest));
  };
  return (
    <input
      aria-label={label}
      maxLength={NAME_MAX}
      value={typed ?? value}
      onInput={(event) => setTyped(event.currentTarget.value)}
      onChange={(event) => void commit(event.currentTarget.value)}
      onKeyDown={(event) => event.key === 'Escape' && setTyped(undefined)}
    />
  );
}
