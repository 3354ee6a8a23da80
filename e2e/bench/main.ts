/**
 * The benchmark. figures/method.ts has its method.
 *
 *   npm run bench -- [FLAGS]               the figures of the manual; figures/main.ts has the flags
 *   npm run bench -- EXPERIMENT [FLAGS]    a part that takes longer, and has flags of its own
 */
const EXPERIMENTS: Readonly<Record<string, () => Promise<unknown>>> = {
  capacity: () => import('./capacity/main.ts'),
  'cluster-size': () => import('./cluster-size/main.ts'),
  flash: () => import('./flash/main.ts'),
  fleet: () => import('./fleet/main.ts'),
  'large-clusters': () => import('./large-clusters/main.ts'),
  links: () => import('./links/main.ts'),
  load: () => import('./load.ts'),
  merge: () => import('./merge/main.ts'),
  wan: () => import('./wan/main.ts'),
};

const name = process.argv[2];
if (name === undefined || name.startsWith('-')) await import('./figures/main.ts');
else if (Object.hasOwn(EXPERIMENTS, name)) {
  process.argv.splice(2, 1);
  await EXPERIMENTS[name]!();
} else throw new Error(`unknown experiment '${name}'; there are: ${Object.keys(EXPERIMENTS).join(', ')}`);
