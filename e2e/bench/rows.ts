/** For benchmarks that print a Markdown table row by row, as they measure. */

export const sum = (numbers: readonly number[]): number => numbers.reduce((a, b) => a + b, 0);

export const printRow = (...cells: readonly (string | number)[]): void =>
  console.log(`| ${cells.join(' | ')} |`);
