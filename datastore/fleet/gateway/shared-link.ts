/** All that concerns shared objects on one connection: their delivery, the reports of their copies, and orders. */
import type { Hint, HubMessage } from '../protocol/messages.ts';
import type { SiteOrder } from '../sharing/site-keys.ts';
import { Delivery, type DeliveryParts, type PullAnswer } from './delivery.ts';
import { DerivedReports } from './derived-reports.ts';
import type { ReportWriter } from './report-writer.ts';
import { SiteReports } from './site-reports.ts';

export interface SharedLinkParts extends Omit<DeliveryParts, 'canOrphan'> {
  readonly reportWriter: ReportWriter;
  /** Whether the site has the feature `copies`. */
  readonly reportsCopies: boolean;
  readonly send: (message: HubMessage) => void;
}

export class SharedLink {
  readonly delivery: Delivery;
  readonly reports: SiteReports;
  /** null for a site that reports by itself. */
  readonly derived: DerivedReports | null;
  readonly #send: SharedLinkParts['send'];
  #isOpen = true;

  constructor(parts: SharedLinkParts) {
    const { site, state, reportWriter, reportsCopies } = parts;
    const tell = (hint: Hint): void => {
      parts.tell(hint);
      this.derived?.told(hint.key);
    };
    const delivery = (this.delivery = new Delivery({ ...parts, tell, canOrphan: reportsCopies }));
    const reports = (this.reports = new SiteReports(site.name, state, (write) =>
      reportWriter.add(write, () => this.#isOpen),
    ));
    this.derived = reportsCopies ? null : new DerivedReports({ ...parts, delivery, reports });
    this.#send = parts.send;
  }

  async pull(key: string): Promise<PullAnswer> {
    const answer = await this.delivery.pull(key);
    this.derived?.pulled(key);
    return answer;
  }

  obey({ verb, keys }: SiteOrder): void {
    if (verb === 'withdraw') this.delivery.confirmWithdrawal(keys);
    else if (this.derived === null) this.#send({ type: 'reset', keys });
  }

  stop(): void {
    this.#isOpen = false;
    this.delivery.stop();
    this.derived?.stop();
  }
}
