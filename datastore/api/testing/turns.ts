import { TurnBudget } from '../turn-budget.ts';

/** A budget whose clock stands still, so that all input is handled as it arrives. */
export const unlimitedTurns = (): TurnBudget => new TurnBudget({ monotonicMs: () => 0, soon() {} });
