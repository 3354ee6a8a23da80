/** The paths of fields as a tree of names: finds everything below a path without looking at other paths. */
interface PathNode {
  /** The paths that have one more name. Most have nothing below them, so they get no node. */
  readonly paths: string[];
  children: Map<string, PathNode> | null;
}

const newNode = (): PathNode => ({ paths: [], children: null });

export class PathTree {
  readonly #root = newNode();
  /** The start of the last path up to its last slash, and the node for it. Paths come field by field. */
  #prefix = '';
  #parent = this.#root;

  constructor(paths: Iterable<string>) {
    for (const path of paths) this.add(path);
  }

  add(path: string): void {
    this.#parentOf(path).paths.push(path);
  }

  /** Removes and returns the paths below `path`, without `path` itself. */
  removeBelow(path: string): string[] {
    const removed: string[] = [];
    const { children } = this.#parentOf(path);
    if (children === null) return removed;
    const name = path.slice(this.#prefix.length);
    const nodes = [children.get(name)];
    children.delete(name);
    for (let node = nodes.pop(); node !== undefined; node = nodes.pop()) {
      for (const below of node.paths) removed.push(below);
      for (const child of node.children?.values() ?? []) nodes.push(child);
    }
    return removed;
  }

  #parentOf(path: string): PathNode {
    if (isChildOf(this.#prefix, path)) return this.#parent;
    let node = this.#root;
    let from = 0;
    for (let to = path.indexOf('/'); to >= 0; from = to + 1, to = path.indexOf('/', from)) {
      const name = path.slice(from, to);
      node.children ??= new Map();
      let child = node.children.get(name);
      if (child === undefined) node.children.set(name, (child = newNode()));
      node = child;
    }
    this.#prefix = path.slice(0, from);
    return (this.#parent = node);
  }
}

/** @param prefix a path with a slash at its end; '' for the root */
export const isChildOf = (prefix: string, path: string): boolean =>
  !path.includes('/', prefix.length) && path.slice(0, prefix.length) === prefix;
