/** How many times more processor time `run` takes for 16 times the size. Linear: 16, quadratic: 256. */
export function growth(run: (size: number) => void, size = 250): number {
  const cost = (n: number): number => {
    let least = Infinity;
    for (let i = 0; i < 2; i++) {
      const before = process.cpuUsage();
      run(n);
      const { user, system } = process.cpuUsage(before);
      least = Math.min(least, user + system);
    }
    return least;
  };
  run(size);
  return cost(16 * size) / Math.max(cost(size), 500);
}
