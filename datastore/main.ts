#!/usr/bin/env node
/** The entry point: runs a command. */
import { errorText } from './cli/error-text.ts';
import { parseCommandLine, type CommandLine } from './cli/command-line.ts';
import { commandTlsPolicy } from './cli/tls-policy.ts';
import { printable, printableLines } from './base/printable.ts';
import { startProblem } from './server/start-problem.ts';
import { configure } from './config/config.ts';
import { commands, helpText, overviewText } from './config/help.ts';
import { versionText } from './config/version.ts';
import { defaultHost } from './host/default-host.ts';
import { standardOutput } from './host/log-output.ts';
import { readTextFile } from './host/text-file.ts';
import { nameProcess } from './host/process-name.ts';
import { setTlsPolicy } from './host/trust/tls-policy.ts';
import { ignoreUserSignals } from './host/user-signals.ts';
import { enableCompileCache, flushCompileCache } from 'node:module';
import { fileURLToPath } from 'node:url';

const print = (text: string): void => {
  process.stdout.write(`${printableLines(text)}\n`);
};

/** Runs a command. Returns the exit code. */
async function run({ command, args: rest }: CommandLine): Promise<number> {
  switch (command) {
    case 'serve':
      return serve(rest);
    case 'dev':
      return (await import('./cli/dev.ts')).dev(rest, fileURLToPath(import.meta.url), print);
    case 'status':
      return (await import('./cli/status.ts')).status(rest, process.env, print);
    case 'ui':
      return (await import('./cli/ui.ts')).ui(rest, process.env, print);
    case 'member':
      return (await import('./cli/member.ts')).member(rest, process.env, print);
    case 'group':
      return (await import('./cli/group.ts')).group(rest, process.env, print);
    case 'drain':
      return (await import('./cli/drain.ts')).drain(rest, process.env, print);
    case 'conflicts':
      return (await import('./cli/conflicts.ts')).conflicts(rest, process.env, print);
    case 'check':
      return (await import('./cli/check.ts')).check(rest, process.env, print);
    case 'import':
      return (await import('./cli/import.ts')).importKeys(rest, process.env, print);
    case 'export':
      return (await import('./cli/export.ts')).exportKeys(rest, process.env, print);
    case 'snapshot':
      return (await import('./cli/snapshot.ts')).snapshot(rest, process.env, print);
    case 'backup':
      return (await import('./cli/backup.ts')).backup(rest, process.env, print);
    case 'manifest':
      return (await import('./cli/manifest.ts')).manifest(rest, print);
    case 'site':
      return (await import('./cli/site.ts')).site(rest, print);
    case 'fleet':
      return (await import('./cli/fleet.ts')).fleet(rest, process.env, print, fileURLToPath(import.meta.url));
    case 'version':
      if (rest.includes('--help') || rest.includes('-h'))
        print(`Usage: edgestore version\n\n${commands.version}`);
      else print(versionText(process.version, `${process.platform}/${process.arch}`));
      return 0;
    case 'help':
      print(overviewText());
      return 0;
  }
}

async function serve(args: readonly string[]): Promise<number> {
  const command = configure(args, process.env, readTextFile, defaultHost);
  if (command.type === 'help') {
    print(helpText());
    return 0;
  }
  if (command.type !== 'serve') return run({ command: command.type, args: [] });
  // Loaded late: `version` and `help` need none of it.
  const { serveReplica } = await import('./server/serve.ts');
  const { settings } = command;
  const discoveryService =
    settings.discoveryToken === ''
      ? null
      : (await import('./cli/discovery-client.ts')).discoveryClient(settings);
  const openWitnessStore = Array.isArray(settings.witnessStore)
    ? (await import('./cli/witness/remote-store.ts')).openWitnessStore
    : undefined;
  if (process.connected) (await import('./host/node-host.ts')).givePlugToParent();
  // Node writes the compile cache only at an orderly exit, and a replica may be killed.
  flushCompileCache();
  return serveReplica(command, (code) => process.exit(code), { discoveryService, openWitnessStore });
}

ignoreUserSignals();
nameProcess('edgestore');
// Node writes warnings as plain text to stderr, where the log is. Those about experimental features are of no
// use to administrators.
process.removeAllListeners('warning');
process.on('warning', (warning) => {
  // DEP0123: a library has set an IP address as TLS server name. That is harmless.
  if (warning.name !== 'ExperimentalWarning' && (warning as { code?: string }).code !== 'DEP0123')
    standardOutput('stderr').write(
      `${printable(JSON.stringify({ level: 'warn', msg: 'Node.js warning', warning: warning.message }))}\n`,
    );
});
// The compile cache saves processor time at each start. It is beside the program, because in the system's
// directory for temporary files any user could plant code. In a read-only image there is no cache.
const compileCache = import.meta.url.endsWith('.ts') ? '../node_modules/.cache/compile' : './.cache';
enableCompileCache(fileURLToPath(new URL(compileCache, import.meta.url)));
// The reader of a pipe may close it early, like `| head`.
process.stdout.on('error', () => process.exit(0));

// The host's timers do not keep the process alive, but it must live while it only waits to join a cluster.
setInterval(() => {}, 2 ** 30);

let line: CommandLine | undefined;
try {
  line = parseCommandLine(process.argv.slice(2));
  if (line.command !== 'serve') setTlsPolicy(commandTlsPolicy(process.env));
  const code = await run(line);
  // A pipe takes long output in parts. A replica does not wait for the reader of its log.
  if (line.command !== 'serve') await new Promise((resolve) => process.stdout.write('', resolve));
  process.exit(code);
} catch (error) {
  const problem = startProblem(error);
  const text =
    problem === undefined ? errorText(error, `edgestore help ${line?.command}`) : printable(problem);
  process.stderr.write(`edgestore: ${text}\n`);
  process.exit(1);
}
