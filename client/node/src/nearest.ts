// Which nodes a client prefers: those of its region, or else those that answer clearly faster.
import { now } from "./waiting";

/** A node is faster only if it saves a quarter of the round trip and this much more. So all are equal on a LAN. */
export const LAN_MS = 5;
// The pause between searches doubles. It starts over only after a calm time, since a node may answer probes and still
// fail every call.
const PAUSE_MS_MIN = 1000;
const PAUSE_MS_MAX = 30_000;
const CALM_MS = 120_000;
// Of the nodes that are known to be better, and as many of the others.
const CANDIDATES_MAX = 3;
// For those others.
const REPROBE_MS = 600_000;
const REPROBE_MS_SILENT = 60_000;

interface Place {
  address: string;
  region: string;
  roundTrip: number;
  probeAt: number;
}

/** Neither method rejects. */
export interface Network {
  /** Returns a round trip, or Infinity. */
  probe(address: string): Promise<number>;
  /** Takes the client from one node to another if it can. */
  move(from: string, to: string): Promise<boolean>;
}

export function shuffled<T>(items: T[]): T[] {
  const drawn = items.map((item) => ({ item, place: Math.random() }));
  return drawn.sort((a, b) => a.place - b.place).map((each) => each.item);
}

function isFaster(roundTrip: number, other: number): boolean {
  return roundTrip + LAN_MS < 0.75 * other;
}

/** Takes from each region in turn the node that has waited longest. Ties are random, which spreads the clients. */
function someOf(places: Place[]): Place[] {
  const turns = new Map<string, number>();
  return shuffled(places)
    .sort((a, b) => a.probeAt - b.probeAt)
    .map((place) => {
      const turn = turns.get(place.region) ?? 0;
      turns.set(place.region, turn + 1);
      return { place, turn };
    })
    .sort((a, b) => a.turn - b.turn)
    .slice(0, CANDIDATES_MAX)
    .map((each) => each.place);
}

/** It knows nodes by address, and sends nothing itself. */
export class Nearest {
  readonly #places = new Map<string, Place>();
  #current = "";
  #isSearching = false;
  #pause = PAUSE_MS_MIN;
  #movedAt = -Infinity;
  #searchAt = Infinity;

  constructor(
    private readonly region: string,
    private readonly network: Network,
  ) {}

  /** Takes all addresses that the client may use. */
  learn(regions: Map<string, string>): void {
    for (const address of this.#places.keys()) if (!regions.has(address)) this.#places.delete(address);
    for (const [address, region] of regions) {
      const place = this.#places.get(address) ?? { address, roundTrip: Infinity, probeAt: 0 };
      this.#places.set(address, Object.assign(place, { region }));
    }
  }

  /** Returns the nodes of the region, and those that are not known to be slower than another. */
  preferred(): [Set<string>, Set<string>] {
    const places = [...this.#places.values()];
    const least = Math.min(...places.map((each) => each.roundTrip));
    const local = places.filter((each) => this.#isLocal(each));
    const fast = places.filter((each) => each.roundTrip === Infinity || !isFaster(least, each.roundTrip));
    return [new Set(local.map((each) => each.address)), new Set(fast.map((each) => each.address))];
  }

  /** Returns the end of the search, if it has begun one. */
  searchIfDue(current: string): Promise<void> | undefined {
    const here = this.#places.get(current);
    if (!here || this.#isSearching || this.#places.size < 2) return undefined;
    if (current !== this.#current) {
      if (now() > this.#movedAt + CALM_MS) {
        this.#pause = PAUSE_MS_MIN;
        this.#searchAt = now() + (this.region && !this.#current ? 0 : this.#pause);
      }
      [this.#current, this.#movedAt, here.roundTrip] = [current, now(), Infinity];
    }
    if (now() < this.#searchAt) return undefined;
    this.#searchAt = now() + this.#pause;
    if (this.#isLocal(here) || !(isFaster(0, here.roundTrip) || this.preferred()[0].size > 0)) return undefined;
    this.#isSearching = true;
    return this.#search(here).finally(() => {
      this.#pause = Math.min(2 * this.#pause, PAUSE_MS_MAX);
      [this.#searchAt, this.#isSearching] = [now() + ((1 + Math.random()) / 2) * this.#pause, false];
    });
  }

  async #search(from: Place): Promise<void> {
    let here = from;
    if (here.roundTrip === Infinity) await this.#measure(here);
    for (const place of this.#candidates(here)) {
      if (!this.#isLocal(place) && !isFaster(0, here.roundTrip)) continue;
      if (!((await this.#measure(place)) && this.#isBetter(place, here))) continue;
      if (!this.#isLocal(place)) await this.#measure(here); // the program may have been busy the last time
      if (this.#isBetter(place, here) && (await this.network.move(here.address, place.address))) {
        [here, this.#current, this.#movedAt] = [place, place.address, now()];
        if (this.#isLocal(here)) return;
      }
    }
  }

  async #measure(place: Place): Promise<boolean> {
    const ms = await this.network.probe(place.address);
    place.probeAt = now() + (ms < Infinity ? REPROBE_MS : REPROBE_MS_SILENT);
    // That of the client's own node only falls, so load cannot drive it back and forth.
    if (ms < Infinity) place.roundTrip = place.address === this.#current ? Math.min(ms, place.roundTrip) : ms;
    return ms < Infinity;
  }

  #isLocal(place: Place): boolean {
    return this.region !== "" && place.region === this.region;
  }

  #isBetter(place: Place, here: Place): boolean {
    return this.#isLocal(place) || (here.roundTrip < Infinity && isFaster(place.roundTrip, here.roundTrip));
  }

  #candidates(here: Place): Place[] {
    const others = [...this.#places.values()].filter((each) => each !== here);
    const better = someOf(others.filter((each) => this.#isBetter(each, here)));
    better.sort((a, b) => Number(this.#isLocal(b)) - Number(this.#isLocal(a)));
    return [...better, ...someOf(others.filter((each) => !this.#isBetter(each, here) && each.probeAt <= now()))];
  }
}
