/** When a site gets no changes of shared objects: while it is paused, and outside its maintenance window. */

export const DAYS = ['Mon', 'Tue', 'Wed', 'Thu', 'Fri', 'Sat', 'Sun'];

export interface MaintenanceWindow {
  /** HH:MM. A window that does not end after its start ends on the next day. */
  readonly start: string;
  readonly end: string;
  /** On which it starts. By default all. */
  readonly days?: readonly string[];
  readonly timeZone?: string;
}

export interface HoldSpec {
  readonly paused?: boolean;
  readonly maintenanceWindow?: MaintenanceWindow;
}

const formats = new Map<string, Intl.DateTimeFormat>();

/** @throws RangeError for an unknown time zone */
function localTime(timeZone: string, ms: number): { day: string; time: string } {
  const format =
    formats.get(timeZone) ??
    new Intl.DateTimeFormat('en-US', {
      timeZone,
      weekday: 'short',
      hour: '2-digit',
      minute: '2-digit',
      hourCycle: 'h23',
    });
  formats.set(timeZone, format);
  const { weekday, hour, minute } = Object.fromEntries(
    format.formatToParts(ms).map(({ type, value }) => [type, value]),
  );
  return { day: weekday!, time: `${hour}:${minute}` };
}

function isOpen({ start, end, days = DAYS, timeZone = 'UTC' }: MaintenanceWindow, ms: number): boolean {
  const { day, time } = localTime(timeZone, ms);
  if (time >= start) return days.includes(day) && (time < end || end <= start);
  return end <= start && time < end && days.includes(DAYS.at(DAYS.indexOf(day) - 1)!);
}

/** @returns why the site is held at this time; '' if it is not */
export function holdOf({ paused, maintenanceWindow: window }: HoldSpec = {}, ms: number): string {
  if (paused === true) return 'the site is paused';
  try {
    return window === undefined || isOpen(window, ms) ? '' : 'the site is outside its maintenance window';
  } catch {
    return `the time zone ${window?.timeZone} of the site's maintenance window is unknown`;
  }
}
