// Draws a component anew only when its properties change; rows of long lists need that, and nothing else here.
import { Component, h, type ComponentType } from 'preact';

export function memo<P extends object>(Content: ComponentType<P>): ComponentType<P> {
  return class extends Component<P> {
    override shouldComponentUpdate(next: P): boolean {
      const before = this.props as Record<string, unknown>;
      const after = next as Record<string, unknown>;
      return Object.keys({ ...before, ...after }).some((name) => before[name] !== after[name]);
    }
    override render() {
      return h(Content, this.props as P);
    }
  } as ComponentType<P>;
}
