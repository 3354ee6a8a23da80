/** Lets the schedules that share a link wait for each other. One that has ended is not waited for. */

interface Meeting {
  readonly arrived: Set<string>;
  readonly open: () => void;
  readonly done: Promise<void>;
}

export class Round {
  private readonly playing: Set<string>;
  private readonly meetings = new Map<string, Meeting>();

  constructor(schedules: readonly string[]) {
    this.playing = new Set(schedules);
  }

  /** When all schedules have come to `point`, the `action` of the first one runs, and all go on after it. */
  meet(schedule: string, point: string, action: () => void | Promise<void>): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>();
    const meeting = this.meetings.get(point) ?? {
      arrived: new Set(),
      open: resolve,
      done: promise.then(action),
    };
    this.meetings.set(point, meeting);
    meeting.arrived.add(schedule);
    this.openMeetings();
    return meeting.done;
  }

  leave(schedule: string): void {
    this.playing.delete(schedule);
    this.openMeetings();
  }

  private openMeetings(): void {
    for (const { arrived, open } of this.meetings.values())
      if ([...this.playing].every((one) => arrived.has(one))) open();
  }
}
