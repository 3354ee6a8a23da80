/** The page: asks for the overview again and again, and draws it. */
import { h, render, type ComponentChild } from 'preact';
import type { Overview } from '../overview.ts';
import { alarmsSection } from './alarms.ts';
import { call } from './api.ts';
import { conflictsSection } from './conflicts.ts';
import { Demo } from './demo.ts';
import { Fleet } from './fleet.ts';
import { badge } from './parts.ts';
import { replicasSection } from './replicas.ts';
import { splitsSection } from './splits.ts';

const REFRESH_MS = 1_000;

let overview: Overview | null = null;
let updatedAt = '';
let failure: string | null = null;
/** At a hub, the site whose conflicts are shown. */
let site: string | null = null;
let requests = 0;

async function chooseSite(name: string): Promise<void> {
  site = name;
  await refresh();
  document.querySelector('[aria-label=Conflicts]')?.scrollIntoView();
}

const sections = ({ replicas, groups, demo, alarms, fleet, splits, conflicts }: Overview): ComponentChild =>
  h(
    'main',
    { class: failure === null ? '' : 'stale' },
    h(
      'div',
      { class: 'columns' },
      replicasSection(replicas, groups),
      h('div', null, demo && h(Demo, { demo, refresh }), alarmsSection(alarms, replicas)),
    ),
    fleet && h(Fleet, { fleet, chooseSite }),
    splitsSection(splits),
    conflictsSection(conflicts),
  );

function draw(): void {
  const header = h(
    'header',
    null,
    h('h1', null, 'EdgeStore'),
    h('span', { class: 'title' }, overview?.title),
    failure !== null && h('span', { role: 'alert' }, badge('bad', `Not up to date: ${failure}`)),
    h(
      'span',
      { class: 'remark' },
      updatedAt === '' ? failure === null && 'Loading …' : `Updated ${updatedAt}`,
    ),
  );
  render([header, overview && sections(overview)], document.body);
}

async function refresh(): Promise<void> {
  const request = ++requests;
  const answer = await call<Overview>('GET', 'overview', site === null ? {} : { site }).catch(
    (error: Error) => error,
  );
  // A button has asked again meanwhile.
  if (request !== requests) return;
  if (answer instanceof Error) failure = answer.message;
  else [overview, failure, updatedAt] = [answer, null, new Date().toLocaleTimeString()];
  draw();
}

draw();
for (;;) {
  if (!document.hidden) await refresh();
  await new Promise((resolve) => setTimeout(resolve, REFRESH_MS));
}
