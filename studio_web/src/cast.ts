/** Everybody in the video: who they are, where they are in the frame, and who of them is hidden. */

import { effect, signal } from "@preact/signals";
import { type Box, type Person, type Settings, api } from "./api";
import { change } from "./saving";
import { attempt, online, project, settings, tell, time } from "./state";
import { clock } from "./words";

/** Everybody in the video, once they are found. */
export const cast = signal<Person[]>([]);
/** Who is in the frame that is shown, the nearest last. */
export const boxes = signal<Box[]>([]);

let asked = "";
effect(() => {
  const shown = project.value;
  const now = shown ? `${shown.id} ${shown.people} ${online.value}` : "";
  if (now === asked) return;
  if (shown?.id !== asked.split(" ")[0]) cast.value = [];
  asked = now;
  if (!shown || !online.value) return;
  if (shown.people === "unknown") void attempt(() => api.findPeople(shown.id));
  else if (shown.people === "found") {
    void attempt(async () => {
      const found = await api.people(shown.id);
      if (project.value?.id === shown.id) cast.value = found;
    });
  }
});
effect(() => {
  const now = time.value;
  const shown = project.peek();
  if (!cast.value.length || !shown) {
    boxes.value = [];
    return;
  }
  const stop = new AbortController();
  api.boxes(shown.id, now, stop.signal).then(
    (found) => (boxes.value = found),
    () => undefined,
  );
  return () => stop.abort();
});

/** Whether anything of people is hidden, and not only things and areas. */
const concernsPeople = ({ hide, templates, whole_frame }: Settings) => whole_frame || hide.some((name) => !templates.some((each) => each.name === name));

export const isHidden = (number: number, now: Settings) =>
  concernsPeople(now) && (now.who === "everyone" || (now.who === "only") === now.people.includes(number));

/** What becomes of somebody. until: when somebody visible is hidden from; by: for whom they may be mistaken then. */
export interface Fate {
  hidden: boolean;
  until: number | null;
  by: number | null;
}

/** The first moment at which the server hides somebody who was chosen to stay visible. */
export function fateOf(person: Person, now: Settings): Fate {
  if (isHidden(person.number, now)) return { hidden: true, until: null, by: null };
  const same = now.who === "only" ? person.lookalikes.find((number) => isHidden(number, now)) : undefined;
  if (same !== undefined) return { hidden: false, until: person.start, by: same };
  const ends = Object.entries(person.met).flatMap(([number, at]) => (isHidden(Number(number), now) ? [{ until: at, by: Number(number) }] : []));
  const first = ends.sort((one, other) => one.until - other.until)[0];
  return { hidden: false, until: first?.until ?? null, by: first?.by ?? null };
}

export function fateInWords({ hidden, until, by }: Fate, start: number): string {
  if (hidden) return "Hidden";
  if (until === null) return "Visible";
  const why = `they may be mistaken for person ${by}, who is hidden`;
  return until <= start ? `Hidden: ${why}` : `Visible until ${clock(until, 1)}: then ${why}`;
}

/** Hide somebody who is visible, or show somebody who is hidden. */
export function toggle(number: number): void {
  const now = settings.value;
  if (!now) return;
  if (now.who === "everyone") {
    change({ who: "except", people: [number] });
    tell(`Person ${number} stays visible. Everyone else is hidden.`);
  }
  else change({ people: now.people.includes(number) ? now.people.filter((each) => each !== number) : [...now.people, number] });
}
