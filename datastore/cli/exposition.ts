/** A parser for Prometheus' text format, as far as `edgestore status` needs it. */

export interface ScrapedSeries {
  readonly name: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly value: number;
}

/** The series of a scrape. Malformed lines are skipped. */
export function parseExposition(text: string): ScrapedSeries[] {
  return text.split('\n').flatMap((line): ScrapedSeries[] => {
    const match = /^([a-zA-Z_:][\w:]*)(?:\{(.*)\})? (\S+)$/s.exec(line);
    if (match === null) return [];
    const labels = Object.fromEntries(
      [...(match[2] ?? '').matchAll(/\b(\w+)="((?:[^"\\]|\\.)*)"/g)].map(([, key, value]) => [
        key ?? '',
        (value ?? '').replace(/\\(.)/g, (_, character: string) => (character === 'n' ? '\n' : character)),
      ]),
    );
    return [{ name: match[1] ?? '', labels, value: Number(match[3]) }];
  });
}
