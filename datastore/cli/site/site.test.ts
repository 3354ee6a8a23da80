import { afterAll, describe, expect, test } from '@jest/globals';
import { once } from 'node:events';
import {
  appendFileSync,
  chmodSync,
  cpSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  readdirSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { load } from 'js-yaml';
import { tokenText } from '../../fleet/transport/token.ts';
import { site } from '../site.ts';
import { SiteInstallation } from './installation.ts';
import { acceptInvitation, openInvitation } from './invitation.ts';
import { DAY_MS, readCertificate } from './keys.ts';
import { replicaFlags } from './programs.ts';
import { LAYOUTS, rangesOf, settingsOfGuest, withPeer } from './settings.ts';
import { reasonToKeep, siteStatus, type LocalReplica } from './status.ts';

const folder = mkdtempSync(join(tmpdir(), 'edgestore-site-'));
afterAll(() => rmSync(folder, { recursive: true }));

const A = { name: 'a', address: '192.0.2.1', slot: 0, connected: true };
const B = { name: 'b', address: '192.0.2.2', slot: 1, connected: true };
const C = { name: 'c', address: '192.0.2.3' };
const INIT = ['init', '--name=a', `--address=${A.address}`];
const AS_B = ['--name=b', `--address=${B.address}`];
const REPLICA_PEM = 'etc/edgestore/pki/replica.pem';

class TestMachine extends SiteInstallation {
  constructor() {
    super(mkdtempSync(join(folder, 'root-')), false, () => {});
  }

  static async initialized(...flags: string[]): Promise<TestMachine> {
    const machine = new TestMachine();
    await machine.run(...INIT, ...flags);
    return machine;
  }

  /** The first site of a cluster. It is a copy, because certificates take time. */
  static async first(...flags: string[]): Promise<TestMachine> {
    const machine = new TestMachine();
    cpSync((await unchangedMachine(...flags)).root, machine.root, { recursive: true });
    return machine;
  }

  async run(...args: string[]): Promise<string> {
    const lines: string[] = [];
    await site([...args, '--root', this.root], (text) => lines.push(text));
    return lines.join('\n');
  }

  path(file: string): string {
    return join(this.root, file);
  }

  write(file: string, text: string): void {
    mkdirSync(dirname(this.path(file)), { recursive: true });
    writeFileSync(this.path(file), text);
  }

  files(): Record<string, string> {
    const names = readdirSync(this.root, { recursive: true, encoding: 'utf8' });
    return Object.fromEntries(
      names
        .filter((name) => statSync(this.path(name)).isFile())
        .map((name) => [name, readFileSync(this.path(name), 'utf8')]),
    );
  }

  invite(validMs = 60_000, override = {}): ReturnType<typeof openInvitation> {
    return openInvitation({
      site: { ...this.settings(), address: '127.0.0.1' },
      port: 0,
      validMs,
      settingsFor: async (guest) => ({ ...settingsOfGuest(this.settings(), [A], guest), ...override }),
      admit: async () => this.keys(),
    });
  }
}

const shared = new Map<string, Promise<TestMachine>>();
/** One for all tests that have the same flags and change nothing. */
function unchangedMachine(...flags: string[]): Promise<TestMachine> {
  const key = JSON.stringify(flags);
  if (!shared.has(key)) shared.set(key, TestMachine.initialized(...flags));
  return shared.get(key)!;
}

describe('files', () => {
  test.each(LAYOUTS)('%s: keys are private, and a second run changes nothing', async (layout) => {
    const a = await TestMachine.first(`--layout=${layout}`);
    const files = a.files();
    const secrets = Object.keys(files).filter((name) => files[name]!.includes('PRIVATE KEY'));
    expect([...new Set(secrets.map((name) => statSync(a.path(name)).mode & 0o777))]).toEqual([0o600]);
    const caKey = a.keys().store.keyPem.split('\n')[2]!;
    expect(secrets.filter((name) => files[name]!.includes(caKey))).toEqual(['etc/edgestore/site/keys.json']);
    await a.run(...INIT);
    expect(a.files()).toEqual(files);
  });

  test('keys that were copied with the wrong permissions become private again', async () => {
    const a = await TestMachine.first();
    chmodSync(a.path('etc/edgestore/site'), 0o755);
    await a.run('apply');
    expect(statSync(a.path('etc/edgestore/site')).mode & 0o777).toBe(0o700);
  });

  test('a dry run writes nothing, and shows flags but no keys', async () => {
    const a = new TestMachine();
    const printed = await a.run(...INIT, '--dry-run');
    expect(printed).toContain('--service-cluster-ip-range=10.96.0.0/19');
    expect(printed).not.toContain('PRIVATE KEY');
    expect(readdirSync(a.root)).toEqual([]);
  });

  test('a dry run under systemd shows the commands, and refuses if programs are missing', async () => {
    const a = await unchangedMachine();
    const lines: string[] = [];
    const dry = new (class extends SiteInstallation {
      protected override hasSystemd(): boolean {
        return true;
      }
    })(a.root, true, (text) => lines.push(text));
    await expect(dry.preflight(a.settings(), a.keys())).rejects.toThrow('kube-apiserver');
    await dry.install({ ...a.settings(), statefulSets: false }, a.keys());
    expect(lines.filter((line) => line.startsWith('run '))).toEqual([
      'run systemctl stop kube-statefulset-controller.service',
      'run systemctl daemon-reload',
      'run systemctl enable --now edgestore-site.target',
      'run sync',
    ]);
  });

  test('names the restart of exactly those services whose flags have changed', async () => {
    const a = await unchangedMachine();
    const lines = [];
    const dry = new (class extends SiteInstallation {
      hasSystemd = () => true;
    })(a.root, true, (text) => lines.push(text));
    const advice = () => lines.filter((line) => line.includes('systemctl restart'));
    await dry.install(a.settings(), a.keys());
    expect(advice()).toEqual([]);
    await dry.install({ ...a.settings(), isInFleet: true }, a.keys());
    expect(advice()).toEqual(['To use the new ones: systemctl restart edgestore-replica.service']);
  });

  test('an interrupted run is finished with the same keys', async () => {
    const a = new TestMachine();
    const obstacle = 'etc/kubernetes/pki/.admin.pem.new';
    mkdirSync(a.path(obstacle), { recursive: true });
    await expect(a.run(...INIT)).rejects.toThrow('directory');
    const before = a.files();
    rmSync(a.path(obstacle), { recursive: true });
    a.write(obstacle, 'half a file');
    await a.run('init');
    expect(a.files()).toMatchObject(before);
    expect(Object.keys(a.files()).sort()).toEqual(Object.keys((await TestMachine.first()).files()).sort());
  });

  test.each([
    'etc/kubernetes/pki/ca.key',
    'var/lib/etcd/db',
    'var/lib/edgestore/journal',
    'var/lib/rancher/k3s/server/db/state.db',
  ])('nothing is written on a machine that has /%s', async (file) => {
    const a = new TestMachine();
    a.write(file, 'mine');
    await expect(a.run(...INIT)).rejects.toThrow(/another installation.*systemctl disable --now edgestore/);
    expect(a.files()).toEqual({ [file]: 'mine' });
  });

  test('an edited file is kept, and reported once it is out of date', async () => {
    const a = await TestMachine.first('--layout=static-pods');
    const pod = 'etc/kubernetes/manifests/edgestore.yaml';
    appendFileSync(a.path(pod), '# mine\n');
    await a.run('apply');
    await expect(a.run('apply', '--image=new')).rejects.toThrow(pod);
    await a.run('renew');
    expect(a.files()[pod]).toContain('# mine');
  });

  test('K3s connects to kubelets directly, so that it reaches those of other sites', async () => {
    const files = (await unchangedMachine('--layout=k3s')).files();
    expect(files['etc/rancher/k3s/config.yaml.d/50-edgestore.yaml']).toMatch(
      /^egress-selector-mode: disabled$/m,
    );
  });

  test('the unit of the replica has a compile cache that it may write', async () => {
    const unit = (await unchangedMachine()).files()['etc/systemd/system/edgestore-replica.service'];
    expect(unit).toMatch(/^CacheDirectory=(\S+)$.*^Environment=NODE_COMPILE_CACHE=\/var\/cache\/\1$/ms);
  });

  test('the StatefulSet controller can be turned off', async () => {
    const a = await TestMachine.first();
    await a.run('apply', '--statefulsets=off');
    expect(JSON.stringify(a.files())).not.toContain('kube-statefulset-controller');
  });

  test('the StatefulSet controller does not count as off while its edited unit remains', async () => {
    const a = await TestMachine.first();
    const unit = 'etc/systemd/system/kube-statefulset-controller.service';
    appendFileSync(a.path(unit), '# mine\n');
    await expect(a.run('apply', '--statefulsets=off')).rejects.toThrow(unit);
    expect(a.settings().statefulSets).toBe(true);
    rmSync(a.path(unit));
    await a.run('apply', '--statefulsets=off');
    expect(a.settings().statefulSets).toBe(false);
  });

  test("static pods mount the files that their flags name, but not the key of the store's CA", async () => {
    const files = (await TestMachine.first('--layout=static-pods')).files();
    const pods = Object.entries(files).filter(([name]) => name.includes('manifests/'));
    expect(pods).toHaveLength(5);
    for (const [, text] of pods) {
      const { spec } = load(text) as { spec: { volumes: { hostPath: { path: string } }[] } };
      const isMounted = (path: string): boolean =>
        spec.volumes.some(({ hostPath }) => `/${path}`.startsWith(hostPath.path));
      const named = text.match(/(?<==\/)etc\/\S+/g)!;
      expect(named.filter((path) => !(path in files && isMounted(path)))).toEqual([]);
      expect(isMounted('etc/edgestore/site/keys.json')).toBe(false);
    }
  });

  test.each([
    '--name=a b',
    '--address=127.0.0.1',
    '--address=169.254.1.1',
    '--address=255.255.255.0',
    '--address=10.96.40.1',
    '--layout=x',
    '--max-sites=3',
    '--service-range=10.96.0.1/16',
    '--image=x',
    '--new-keys',
  ])('init refuses %s', async (flag) => {
    const a = new TestMachine();
    await expect(a.run(...INIT, flag)).rejects.toThrow(flag.split('=')[0]);
    expect(a.files()).toEqual({});
  });

  test('an address that the machine does not have is refused, unless the check is skipped', async () => {
    // Without --root, which turns the check off. The layout ends the command after the check.
    const init = ['init', '--name=a', '--address=203.0.113.77', '--layout=x', '--dry-run'];
    await expect(site(init, () => {})).rejects.toThrow('not an address of this machine');
    await expect(site([...init, '--skip-address-check'], () => {})).rejects.toThrow('--layout');
  });

  test('a site cannot become another one', async () => {
    const a = await TestMachine.first();
    await expect(a.run('init', '--name=b')).rejects.toThrow('with --name a');
    await expect(a.run('join', `127.0.0.1:1/0/${'0'.repeat(48)}`)).rejects.toThrow('another cluster');
  });
});

describe('further flags of the replica', () => {
  const METERED = '--peer-bandwidth=b*=10M';
  const QUOTA = '--quota-backend-bytes=100000000';
  const given = (...flags: string[]): string[] => flags.map((flag) => `--replica-flag=${flag}`);
  const written = (machine: TestMachine): string[] => {
    const files = machine.files();
    const text =
      files['etc/systemd/system/edgestore-replica.service'] ??
      files['etc/kubernetes/manifests/edgestore.yaml']!;
    return [METERED, QUOTA].filter((flag) => text.includes(flag));
  };

  test.each(LAYOUTS)('%s: are kept until others are given', async (layout) => {
    const a = await TestMachine.first(`--layout=${layout}`, ...given(METERED, QUOTA));
    await a.run('apply');
    expect(written(a)).toEqual([METERED, QUOTA]);
    await a.run('apply', ...given(QUOTA));
    expect(written(a)).toEqual([QUOTA]);
    await a.run('apply', ...given(''));
    expect(written(a)).toEqual([]);
  });

  test('are passed on to a guest without any, and a mistake does not use up the line', async () => {
    const [a, b, c] = [await TestMachine.first(...given(METERED)), new TestMachine(), new TestMachine()];
    await b.run('join', (await a.invite()).line, ...AS_B);
    expect(written(b)).toEqual([METERED]);
    const { line } = await a.invite();
    await expect(c.run('join', line, ...AS_B, ...given('--quota'))).rejects.toThrow('not defined');
    await c.run('join', line, ...AS_B, ...given(QUOTA));
    expect(written(c)).toEqual([QUOTA]);
  });

  test.each([
    ['--peer-bandwith=10M', 'did you mean --peer-bandwidth'],
    ['--peer-bandwidth=fast', 'bytes per second'],
    ['--peer-bandwidth', 'needs an argument'],
    ['--data-dir=/tmp', 'cannot set --data-dir'],
    ['--listen-client-http-urls=http://0.0.0.0:2378', 'cannot set --listen-client-http-urls'],
    ['--config-file=/etc/x', 'cannot set --config-file'],
    ['--log-level=info\nExecStartPre=evil', 'must be like'],
  ])('%j is refused before anything is written', async (flag, message) => {
    const a = await unchangedMachine();
    const before = a.files();
    await expect(a.run('apply', ...given(flag))).rejects.toThrow(message);
    expect(a.files()).toEqual(before);
  });
});

describe('certificates', () => {
  test.each([126, 20 * 365])('are renewed without any other site after %d days', async (days) => {
    const a = await TestMachine.first();
    const ca = readCertificate(a.path('etc/edgestore/pki/ca.crt'))!;
    const nowMs = Date.now() + days * DAY_MS;
    await a.renew(nowMs);
    for (const name of Object.keys(a.files()).filter((file) => file.endsWith('.pem')))
      expect(Date.parse(readCertificate(a.path(name))!.validTo)).toBeGreaterThan(nowMs + 364 * DAY_MS);
    expect(readCertificate(a.path(REPLICA_PEM))!.verify(ca.publicKey)).toBe(true);
  });

  test('are valid, and are kept, when the clock has fallen back to 1970', async () => {
    const a = await TestMachine.first();
    const before = a.files();
    await a.renew(0);
    expect(a.files()).toEqual(before);
    expect(Date.parse(readCertificate(a.path(REPLICA_PEM))!.validFrom)).toBe(0);
  });

  test('are renewed by a timer that does not wait for a time server', async () => {
    const timer = (await TestMachine.first()).files()['etc/systemd/system/edgestore-renew.timer'];
    expect(timer).not.toContain('OnCalendar');
    expect(timer).toContain('OnUnitInactiveSec=1d');
  });

  test('are all replaced with the keys, of which a copy is kept', async () => {
    const a = await TestMachine.first();
    const before = a.files();
    await a.run('apply', '--new-keys');
    const after = a.files();
    expect(
      Object.keys(after).filter((name) => name.includes('pki/') && after[name] === before[name]),
    ).toEqual([]);
    expect(Object.values(after)).toContain(before['etc/edgestore/site/keys.json']);
  });
});

describe('a line', () => {
  test('is not used up by a wrong secret, a dry run or a mistake, but by a join', async () => {
    const [a, b] = [await TestMachine.first(), new TestMachine()];
    const { line, used } = await a.invite();
    await expect(b.run('join', line.slice(0, -48) + '0'.repeat(48), ...AS_B)).rejects.toThrow(
      'does not accept',
    );
    await expect(b.run('join', line.slice(0, -1), ...AS_B)).rejects.toThrow('incomplete');
    await expect(b.run('join', line, ...AS_B, '--name=a')).rejects.toThrow('is a member already');
    expect(await b.run('join', line, ...AS_B, '--dry-run')).toContain('10.96.32.0/19');
    expect(b.files()).toEqual({});
    b.write('etc/kubernetes/admin.conf', 'mine');
    await expect(b.run('join', line, ...AS_B)).rejects.toThrow('another installation');
    rmSync(b.path('etc/kubernetes/admin.conf'));

    await b.run('join', line, ...AS_B);
    expect(await used).toBe(true);
    expect(b.keys()).toEqual(a.keys());
    expect(await b.run('join', line, ...AS_B)).toContain('up to date');
    await expect(acceptInvitation(line, C)).rejects.toThrow('does not accept');
  });

  test('admits only one of two machines that use it at the same time', async () => {
    const { line } = await (await TestMachine.first()).invite();
    const results = await Promise.allSettled([B, C].map((guest) => acceptInvitation(line, guest)));
    expect(results.map(({ status }) => status).sort()).toEqual(['fulfilled', 'rejected']);
  });

  test('is not used up by a machine that cannot save the keys', async () => {
    const b = new TestMachine();
    const { line } = await (await TestMachine.first()).invite();
    // Unlike a missing permission, this also stops root.
    symlinkSync('nowhere', b.path('etc'));
    await expect(b.run('join', line, ...AS_B)).rejects.toThrow('mkdir');
    rmSync(b.path('etc'));
    await b.run('join', line, ...AS_B);
  });

  test('works while a stranger holds many connections open', async () => {
    const { line } = await (await TestMachine.first()).invite();
    const port = Number(new URL(`https://${line}`).port);
    const sockets = Array.from({ length: 100 }, () =>
      connect({ port, host: '127.0.0.1', localAddress: '127.0.0.2' }).on('error', () => {}),
    );
    try {
      await Promise.all(sockets.map((socket) => once(socket, 'connect')));
      expect((await acceptInvitation(line, B)).site.name).toBe('b');
    } finally {
      for (const socket of sockets) socket.destroy();
    }
  });

  test('expires', async () => {
    const { line, used } = await (await TestMachine.first()).invite(1);
    expect(await used).toBe(false);
    await expect(acceptInvitation(line, B)).rejects.toThrow('does not accept');
  });

  test('cannot put commands into the units of the guest', async () => {
    const { line } = await (await TestMachine.first()).invite(60_000, { cluster: '0\nExecStartPre=evil' });
    await expect(acceptInvitation(line, B)).rejects.toThrow('cluster must be');
  });
});

test('each site gets ranges of its own, and a replacement gets those of the dead machine', async () => {
  const a = (await TestMachine.first()).settings();
  expect(rangesOf(a).nodePorts).toBe('30000-30345');
  expect(rangesOf(settingsOfGuest(a, [A], B)).nodePorts).toBe('30346-30691');
  expect(settingsOfGuest(withPeer(a, B), [A], C).slot).toBe(2);
  expect(settingsOfGuest(a, [A, { ...B, slot: 5, connected: false }], B).slot).toBe(5);
  expect(() => settingsOfGuest(a, [A, B], B)).toThrow('is a member already');
  expect(() => settingsOfGuest({ ...a, maxSites: 2 }, [A, B], C)).toThrow('ranges are in use');
});

test('a member that was added by hand keeps its slot, and does not keep others from joining', async () => {
  const a = (await TestMachine.first()).settings();
  const guest = settingsOfGuest(a, [A, { ...B, name: '' }, { ...B, address: 'b.example', slot: 2 }], C);
  expect(guest).toMatchObject({ slot: 3, peers: [{ name: 'a' }] });
});

test('once it has a peer, the first site never creates an empty cluster', async () => {
  const a = (await TestMachine.first()).settings();
  expect(replicaFlags(withPeer(a, B))).toContain('--initial-cluster-state=existing');
});

test("the replica's static pod is replaced for other flags, but not for another peer or image", async () => {
  const a = await TestMachine.first('--layout=static-pods');
  const uid = (): string => /uid: (.*)/.exec(a.files()['etc/kubernetes/manifests/edgestore.yaml']!)![1]!;
  await a.install({ ...a.settings(), cluster: '0123456789abcdef' }, a.keys());
  const first = uid();
  // If this changes, the next upgrade stops each site for over a minute. Say so in the changelog.
  expect(first).toBe('96978bfb936db776810a5d6ad158090d');
  await a.install(withPeer(a.settings(), B), a.keys());
  expect(uid()).toBe(first);
  await a.run('apply', '--image=edgestore:other');
  expect(uid()).toBe(first);
  await a.run('apply', '--replica-flag=--peer-bandwidth=10M');
  expect(uid()).not.toBe(first);
});

describe('a machine may die', () => {
  const mayDie = (changes: Partial<LocalReplica>, failingAtB: string[] = [], connected = true): string[] => {
    const members = [A, { ...B, connected }].map((member) => ({ ...member, peerURLs: [] }));
    const healthy = { serving: true, why: null, behindSeconds: 0, alarms: [], problems: [] };
    const replica = {
      ...healthy,
      peers: [{ name: 'b', lagSeconds: 0 }],
      configuration: { members },
      ...changes,
    };
    const failing = new Map(Object.entries({ a: [], b: failingAtB }));
    return ['a', 'b'].filter((name) => reasonToKeep(name, 'a', replica, failing) === null);
  };

  test('only if another one is ready and has its writes', () => {
    expect(mayDie({})).toEqual(['a', 'b']);
    expect(mayDie({}, ['scheduler'])).toEqual(['b']);
    expect(mayDie({}, [], false)).toEqual([]);
    expect(mayDie({ serving: false })).toEqual(['a']);
    expect(mayDie({ behindSeconds: 9 })).toEqual(['a']);
  });

  test('not while its link is stalled, although no write of it is known to be missing', () => {
    expect(mayDie({ peers: [{ name: 'b', lagSeconds: 9 }] })).toEqual([]);
  });

  test.each(['NOSPACE', 'CORRUPT'])('not if the only other one has the alarm %s', (alarm) => {
    expect(mayDie({ alarms: [alarm] })).toEqual(['a']);
  });
});

describe('status', () => {
  const members = [A, B].map((member) => ({ ...member, peerURLs: [`https://${member.address}:2380`] }));
  const replica = {
    ...{ serving: true, why: null, behindSeconds: 0, alarms: [], problems: [] },
    peers: [{ name: 'b', lagSeconds: 0 }],
    configuration: { members },
  };
  const CONTROLLER_AT = { a: 'GET 127.0.0.1:10261/healthz', b: 'GET 192.0.2.2:10261/healthz' };

  /** @param pages those that differ from two healthy machines */
  async function statusAtA(
    pages: Record<string, { status: number; body?: string }>,
    fetchLocalReplica = async (): Promise<LocalReplica> => replica,
    statefulSets = true,
    flags: string[] = [],
  ): Promise<string> {
    const a = await unchangedMachine(...flags);
    const all: typeof pages = { [CONTROLLER_AT.b]: { status: 503 }, ...pages };
    const lines: string[] = [];
    const code = await siteStatus(a.root, { ...a.settings(), statefulSets }, (text) => lines.push(text), {
      fetchLocalReplica,
      fetchPage: async ({ address }, _files, path, _timeoutMs, method = 'GET') => ({
        status: method === 'POST' ? 201 : path.startsWith('/api/v1/nodes/') ? 404 : 200,
        body: '',
        ...all[`${method} ${address}${path}`],
      }),
    });
    return [...lines, `exit ${code}`].join('\n');
  }

  test('says what it has not checked, and where the StatefulSet controller runs', async () => {
    expect(await statusAtA({})).toMatch(/may die now.\nNot checked: .*\n.* runs on a\..*\nexit 0/);
  });

  test('says no if the other machine is ready, but refuses writes', async () => {
    const pages = { 'POST 192.0.2.2:6443/api/v1/namespaces/kube-system/events': { status: 500 } };
    expect(await statusAtA(pages)).toMatch(/no other machine is ready.*no writes.*not safe.*exit 1/s);
  });

  const outOfService = { taints: [{ key: 'node.kubernetes.io/out-of-service' }] };
  test.each([
    [[], outOfService, 'True', /no other machine.*no node.*kubectl taint nodes b \S+-".*not safe.*exit 1/s],
    [['--group=shop'], { unschedulable: true }, 'True', /no other machine.*The node b is cordoned/s],
    [['--group=shop'], {}, 'False', /no other machine.*The node b is not ready/s],
    [['--group=shop'], {}, 'True', /^a .* yes\nb .* ready +yes$/m],
  ])(
    'with %j, judges whether pods can move to a node with %j and Ready=%s',
    async (flags, spec, status, expected) => {
      const body = JSON.stringify({ spec, status: { conditions: [{ type: 'Ready', status }] } });
      const pages = { 'GET 192.0.2.2:6443/api/v1/nodes/b': { status: 200, body } };
      expect(await statusAtA(pages, undefined, true, flags)).toMatch(expected);
    },
  );

  test.each([403, 500])('says no if the request for the other node ends with %i', async (status) => {
    expect(await statusAtA({ 'GET 192.0.2.2:6443/api/v1/nodes/b': { status } })).toMatch(
      new RegExp(`The node b could not be read: HTTP ${status}.*not safe.*exit 1`, 's'),
    );
  });

  test('says no if the other machine has the alarm CORRUPT', async () => {
    const health = { status: 503, body: '{"health":"false","reason":"ALARM CORRUPT"}' };
    expect(await statusAtA({ 'GET 127.0.0.1:2379/health': health })).toMatch(
      /another machine: CORRUPT.*not safe.*exit 1/s,
    );
  });

  test('fails while an object needs a person, although a machine may die', async () => {
    const problems = ['after a reconnection, 1 object needs a person'];
    expect(await statusAtA({}, async () => ({ ...replica, alarms: ['needsPerson'], problems }))).toMatch(
      /Alarm: needsPerson\n.*needs a person\n.*Run "edgestore conflicts".*\nAny one machine may die.*exit 1/s,
    );
  });

  test('fails if no machine runs the StatefulSet controller, or two do', async () => {
    const silent = { [CONTROLLER_AT.a]: { status: 503 } };
    expect(await statusAtA(silent, undefined, false)).toMatch(/No StatefulSet.*\nexit 1/);
    expect(await statusAtA({ [CONTROLLER_AT.b]: { status: 200 } })).toMatch(/runs on a and b.*\nexit 1/);
  });

  test('fails if its own StatefulSet controller opens no port, even if another one answers', async () => {
    const pages = { [CONTROLLER_AT.a]: { status: 503 }, [CONTROLLER_AT.b]: { status: 200 } };
    expect(await statusAtA(pages)).toMatch(/is on this machine, but does not answer.*\nexit 1/);
  });

  test.each([
    [['a'], /DNS runs only on the node a\. Run .* --replicas 2.*not safe.*exit 1/s],
    [['a', 'a'], /DNS runs only on the node a/],
    [['a', 'b'], /may die now.*exit 0/s],
    [[], /may die now.*exit 0/s],
  ])('with K3s and ready pods of its DNS on %j', async (nodes, expected) => {
    const endpoints = [
      ...nodes.map((nodeName) => ({ nodeName, conditions: { ready: true } })),
      { nodeName: 'b', conditions: { ready: false } },
    ];
    const slices = { status: 200, body: JSON.stringify({ items: [{ endpoints }, { endpoints: null }] }) };
    const path =
      '/apis/discovery.k8s.io/v1/namespaces/kube-system/endpointslices' +
      '?labelSelector=kubernetes.io/service-name=kube-dns';
    const pages = { [`GET 127.0.0.1:6443${path}`]: slices, [`GET 192.0.2.2:6443${path}`]: slices };
    expect(await statusAtA(pages, undefined, true, ['--layout=k3s'])).toMatch(expected);
  });

  test('says no if the other machines would be too few for --write-acks', async () => {
    expect(await statusAtA({}, async () => ({ ...replica, writeAcks: 2 }))).toMatch(
      /writes need 2 replicas.*not safe.*exit 1/s,
    );
  });

  test('gives a verdict and names the log if the local replica is down', async () => {
    expect(await statusAtA({}, () => Promise.reject(new Error('refused')))).toMatch(
      /refused.*journalctl -u edgestore-replica.*not safe.*exit 1/s,
    );
  });
});

test('the flags of a fleet are checked before anything is written', async () => {
  const a = new TestMachine();
  const file = join(folder, 'token');
  const [hub, token] = ['--fleet-hub=wss://127.0.0.1:1', `--fleet-token-file=${file}`];
  await expect(a.run(...INIT, hub)).rejects.toThrow('must be given together');
  await expect(a.run(...INIT, '--fleet-hub=hub', token)).rejects.toThrow('must be like wss://');
  await expect(a.run(...INIT, hub, token)).rejects.toThrow('does not exist');
  writeFileSync(file, 'nonsense');
  await expect(a.run(...INIT, hub, token)).rejects.toThrow('token');
  writeFileSync(file, `${tokenText({ site: 'berlin', secret: '1'.repeat(32), pin: '2'.repeat(64) })}\n`);
  await expect(a.run(...INIT, hub, token)).rejects.toThrow('--root starts none');
  expect(await a.run(...INIT, hub, token, '--dry-run')).toContain('wss://127.0.0.1:1 as berlin');
  expect(a.files()).toEqual({});
});

test('the toleration is a day unless it is set, and then stays', async () => {
  const a = await TestMachine.first();
  const unit = (): string => a.files()['etc/systemd/system/kube-apiserver.service']!;
  expect(unit()).toContain('--default-unreachable-toleration-seconds=86400 ');
  await a.run('apply', '--toleration-seconds=300');
  await expect(a.run('apply', '--toleration-seconds=5m')).rejects.toThrow('a whole number, not "5m"');
  await a.run('apply');
  expect(unit()).toContain('--default-unreachable-toleration-seconds=300 ');
});

test('a site of a fleet gives its replica a kubeconfig that needs nothing of /etc/kubernetes', async () => {
  const a = await TestMachine.first();
  await a.install({ ...a.settings(), isInFleet: true }, a.keys());
  await a.run('apply');
  const files = a.files();
  expect(Object.values(files).join()).toContain('--fleet-kubeconfig=/etc/edgestore/pki/fleet.conf');
  const { clusters, users } = load(files['etc/edgestore/pki/fleet.conf']);
  const paths = [clusters[0].cluster['certificate-authority'], users[0].user['client-certificate']];
  expect(paths.map(dirname)).toEqual(['/etc/edgestore/pki', '/etc/edgestore/pki']);
  const [ca, own] = paths.map((path) => readCertificate(join(a.root, path)));
  expect([own.verify(ca.publicKey), ca.subject]).toEqual([true, 'CN=kubernetes-ca']);
});

describe('a group', () => {
  const GROUP = '--group=shop';
  const WITNESS = '--witness=https://192.0.2.9:2379';
  const PASSWORD = 'etc/edgestore/pki/witness-password-file';
  const passwordFile = join(folder, 'password');
  writeFileSync(passwordFile, '#s3cret $HOME\n');
  const WITH_USER = [GROUP, WITNESS, '--witness-user=shop', `--witness-password-file=${passwordFile}`];
  const textOf = (machine: TestMachine): string => Object.values(machine.files()).join('\n');

  test.each(LAYOUTS)('%s: has none of the settings of cells', async (layout) => {
    const text = textOf(await unchangedMachine(...WITH_USER, `--layout=${layout}`));
    expect(text).toContain('--without-quorum=stop');
    expect(text).toContain(`--witness-password-file=/${PASSWORD}`);
    expect(text).not.toMatch(
      /local-keys|strided|toleration|statefulset-c|unhealthy-zone|port-range|egress-|\.0\/19/,
    );
  });

  test('the second machine gets the witness and its password', async () => {
    const [a, b] = [await TestMachine.first(...WITH_USER), new TestMachine()];
    const { line } = await a.invite();
    expect(await b.run('join', line, ...AS_B, '--dry-run')).not.toContain('s3cret');
    await b.run('join', line, ...AS_B);
    const ofWitness = (machine: TestMachine): string[] =>
      replicaFlags(machine.settings()).filter((flag) => flag.startsWith('--witness'));
    expect(ofWitness(b)).toEqual(ofWitness(a));
    expect(ofWitness(b)).toContain(`--witness-key=/edgestore/witness/shop/${a.settings().cluster}`);
    expect(b.files()[PASSWORD]).toBe('#s3cret $HOME\n');
    expect(statSync(b.path(PASSWORD)).mode & 0o777).toBe(0o600);
    expect(textOf(b)).toContain('--service-cluster-ip-range=10.96.0.0/16');
  });

  test('keeps the password through new keys, until it is changed or the witness is removed', async () => {
    const a = await TestMachine.first(...WITH_USER);
    await a.run('apply', '--new-keys');
    expect(a.files()[PASSWORD]).toContain('s3cret');
    a.write('other', 'changed');
    expect(await a.run('apply', `--witness-password-file=${a.path('other')}`, '--dry-run')).not.toContain(
      '  changed',
    );
    await a.run('apply', `--witness-password-file=${a.path('other')}`);
    expect(a.files()[PASSWORD]).toBe('changed');
    await a.run('apply', '--witness=');
    expect(a.files()[PASSWORD]).toBeUndefined();
    expect(textOf(a)).not.toContain('--witness');
  });

  test('the apiserver gets a certificate for a shared address, also later', async () => {
    const a = await TestMachine.first(...WITH_USER);
    for (const address of ['api.shop.example', '192.0.2.100']) {
      await a.run('apply', `--shared-address=${address}`);
      expect(readCertificate(a.path('etc/kubernetes/pki/apiserver.pem')).subjectAltName).toContain(address);
      expect(await a.run('renew')).toBe('All files are up to date.');
    }
    const k3s = await TestMachine.first(...WITH_USER, '--layout=k3s');
    await k3s.run('apply', '--shared-address=api.shop.example');
    expect(load(k3s.files()['etc/rancher/k3s/config.yaml.d/50-edgestore.yaml'])['tls-san+']).toContain(
      'api.shop.example',
    );
  });

  test.each([
    [[WITNESS], 'init --group NAME'],
    [['--shared-address=x'], 'init --group NAME'],
    [['--group=a b'], '--group must be'],
    [[GROUP, '--max-sites=2'], 'are for cells'],
    [[GROUP, '--shared-address=x:6443'], 'without a port'],
    [[GROUP, '--witness=hub'], 'needs --fleet-hub'],
    [[GROUP, '--witness=nowhere'], 'URLs like'],
    [[GROUP, '--witness-user=shop'], 'needs --witness'],
    [[GROUP, WITNESS, '--witness-key=/a\nb'], '--witness-key must be'],
    [[GROUP, WITNESS, '--witness-user=shop'], 'must be given together'],
    [[GROUP, WITNESS, `--witness-cacert=${join(folder, 'none')}`], 'is missing or empty'],
    [[GROUP, WITNESS, `--witness-cacert=${passwordFile}`], 'not a PEM file'],
  ])('refuses bad flags before it writes anything (%#)', async (flags, message) => {
    const a = new TestMachine();
    await expect(a.run(...INIT, ...flags)).rejects.toThrow(message);
    expect(a.files()).toEqual({});
  });

  test('cannot be made of a cell', async () => {
    await expect((await unchangedMachine()).run(...INIT, GROUP)).rejects.toThrow('is a cell already');
  });

  test('with a witness admits a replacement, but no third machine', async () => {
    const a = (await unchangedMachine(...WITH_USER)).settings();
    expect(settingsOfGuest(a, [A, { ...B, connected: false }], B).slot).toBe(1);
    expect(() => settingsOfGuest(a, [A, B], C)).toThrow('has two machines');
    expect(settingsOfGuest({ ...a, witness: undefined }, [A, B], C).slot).toBe(2);
  });

  test.each([
    ['two with a witness', ['primary', 'follower'], { problem: null }, 'ab'],
    ['two with a witness that is down', ['primary', 'follower'], { problem: 'down' }, ''],
    ['one that goes on alone', ['primary', null], { problem: 'alone' }, 'b'],
    ['one without a quorum', ['electing', null], { problem: 'down' }, ''],
    ['two without a witness', ['primary', 'follower'], undefined, ''],
    ['three', ['primary', 'follower', 'follower'], undefined, 'abc'],
    ['three, of which one is down', ['primary', 'follower', null], undefined, 'c'],
    ['three, of which one is copying', ['primary', 'follower', 'copying'], undefined, 'c'],
  ])('may lose only a machine that its quorum does not need: %s', (_, roles, witness, expected) => {
    const members = roles.map((role, slot) => ({
      name: 'abc'[slot],
      slot,
      role,
      inReach: role !== null,
      connected: role !== null,
      peerURLs: [],
    }));
    const voters = members.map(({ name }) => name);
    const group = { kind: 'quorum', primary: roles[0] === 'primary' ? 'a' : null, members, voters, witness };
    const replica = { serving: true, alarms: [], peers: [], configuration: { members }, group };
    const failing = new Map(voters.map((name) => [name, []]));
    expect(voters.filter((name) => reasonToKeep(name, 'a', replica, failing) === null).join('')).toBe(
      expected,
    );
  });
});
