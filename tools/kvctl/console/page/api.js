// Calls kvctl, which asks the cluster.

const HIDDEN_PAUSE_MS = 500;

/**
 * Fails with an Error that has kvctl's message.
 * @template {keyof Answers} Name
 * @param {Name} name
 * @param {object} request
 * @returns {Promise<Answers[Name]>}
 */
export async function call(name, request = {}) {
  const answer = await fetch(`/api/${name}`, {
    method: "POST",
    headers: { Authorization: `Bearer ${sessionStorage.getItem("token")}`, "Content-Type": "application/json" },
    body: JSON.stringify(request),
  })
    .then((response) => response.json())
    .catch(() => {
      throw new Error("kvctl does not answer; has it been stopped?");
    });
  if (answer.error) {
    const doubt = answer.error.outcome === "unknown" ? " (outcome unknown: it may have been applied)" : "";
    throw new Error(answer.error.message + doubt);
  }
  return answer;
}

/** @type {(error: unknown) => string} */
export const messageOf = (error) => (error instanceof Error ? error.message : String(error));

/**
 * Runs `step` again and again, one at a time, until `signal` aborts. A hidden tab pauses. The result starts the next
 * step at once.
 * @type {(pauseMs: number, signal: AbortSignal, step: () => Promise<void>) => () => void}
 */
export function repeat(pauseMs, signal, step) {
  let hurried = false;
  let wake = () => {};
  (async () => {
    while (!signal.aborted) {
      hurried = false;
      const { hidden } = document;
      if (!hidden) await step();
      await new Promise((resolve) => {
        wake = () => resolve(null);
        setTimeout(wake, hurried ? 0 : hidden ? HIDDEN_PAUSE_MS : pauseMs);
      });
    }
  })();
  return () => {
    hurried = true;
    wake();
  };
}
