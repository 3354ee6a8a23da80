/** Runs the guide to two machines. two-cells.ts tests what its last section says. */
import { runGuide, type GuideOptions } from './guide.ts';
import { addNode, awaitPod, inShop, reboot, restartKubelet, startWorkload } from './shop-actions.ts';
import type { Host } from './shop.ts';
import { carryLine, expectWrites, startSite, startWriter } from './site.ts';

const WRITES_BEFORE_CUT = 50;

/** @returns a summary */
export const runTwoMachines = (show: boolean): Promise<string> =>
  inShop(['a', 'b', 'witness'], async (shop, dir) => {
    const acknowledged = dir.join('acknowledged');
    let writes = 0;
    const actions: Record<string, (host: Host, other: Host, ...words: string[]) => Promise<unknown>> = {
      carry: async (from, to, ...paths) => {
        for (const path of paths) await shop.at(from).carry(path, shop.at(to));
      },
      start: (host) => startSite(shop.at(host)),
      line: (from, to) => carryLine(shop.at(from), shop.at(to)),
      'answers-as': (host, name: string) =>
        shop.at(host).mustRun(`kubectl --tls-server-name ${name} get namespaces`),
      node: (host) => addNode(shop.at(host)),
      kubelet: (host) => restartKubelet(shop.at(host)),
      statefulset: (host) => startWorkload(shop.at(host), 'StatefulSet', 'db'),
      'statefulset-runs': (host) => awaitPod(shop.at(host), 'db'),
      write: (host) => startWriter(shop.at(host), acknowledged, 0, WRITES_BEFORE_CUT),
      'has-writes': async (host) => (writes += await expectWrites(shop.at(host), acknowledged)),
      'power-cut': (host) => shop.cutPower(host),
      reboot: (host) => reboot(shop, host),
      'plug-in': (host) => shop.plugIn(host),
      'cut-uplink': () => shop.cut('witness', 'a', 'b'),
      'mend-uplink': () => shop.mend('witness', 'a', 'b'),
      'new-machine': (host) => shop.unpack(host),
    };
    const count = await runGuide({
      name: 'two-machines',
      machines: shop.machines,
      actions,
      show,
    } as GuideOptions);
    return `${count} blocks; all ${writes} writes before the power cuts were kept`;
  });
