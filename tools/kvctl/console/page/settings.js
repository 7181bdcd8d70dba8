// The form that changes a keyspace's settings, after a preview and a confirmation.
import { call, messageOf } from "./api.js";
import { badge, button, h, note, patch, prose, valueIn } from "./dom.js";

/** @type {(setting: Setting) => Element} */
function field({ name, flag, help, value, choices }) {
  const options = choices.map((choice) => h("option", { selected: choice === value }, choice));
  const input = choices.length > 0 ? h("select", { name }, options) : h("input", { name, value });
  return h("label", {}, h("code", {}, flag), input, note(help));
}

/** @type {(keyspace: string, refresh: () => void) => { element: Element, update(settings: Setting[]): void, preview(values: Record<string, string>): void }} */
export function settingsForm(keyspace, refresh) {
  const fields = h("div", { class: "fields" });
  const status = h("span", { role: "status" });
  const dialog = /** @type {HTMLDialogElement} */ (h("dialog", { "aria-label": "Preview of the change" }));
  /** @type {Setting[]} */
  let present = [];
  /** @param {unknown} error */
  function say(error) {
    patch(status, h("span", { class: "error" }, prose(messageOf(error))));
    status.scrollIntoView({ block: "nearest" });
  }

  /** @type {(settings: Record<string, string>, from: string) => Promise<void>} */
  async function apply(settings, from) {
    dialog.close();
    await call("alter", { keyspace, settings, from }).then(() => patch(status, "The change has begun."), say);
    refresh();
  }

  /** @param {Record<string, string>} values */
  async function preview(values) {
    const changed = present.filter(({ name, value }) => name in values && values[name] !== value);
    const settings = Object.fromEntries(changed.map(({ name }) => [name, values[name] ?? ""]));
    const answer = await call("alter", { keyspace, settings }).catch(say);
    if (!answer) return;
    patch(status, !answer.changed && "That changes nothing.");
    if (!answer.changed) return;
    /** @type {(texts: string[], kind: string, health: Health) => Content} */
    const items = (texts, kind, health) => texts.map((text) => h("li", {}, badge(kind, health), h("span", {}, text)));
    dialog.replaceChildren(
      h("h2", {}, `Change ${keyspace}?`, badge(answer.pacelc)),
      ...changed.map(({ name, flag, value }) =>
        h("p", {}, h("code", {}, flag), ` ${value || "unset"} → ${values[name]}`),
      ),
      h("ul", { class: "list" }, items(answer.lost, "lost", "unavailable"), items(answer.gained, "gained", "healthy")),
      h(
        "div",
        { class: "actions" },
        button("Cancel", () => dialog.close()),
        h("button", { type: "button", class: "primary", onclick: () => apply(settings, answer.from) }, "Change it"),
      ),
    );
    if (dialog.isConnected && !dialog.open) dialog.showModal();
  }

  const onsubmit = (/** @type {Event} */ event) => {
    event.preventDefault();
    preview(Object.fromEntries(present.map(({ name }) => [name, valueIn(fields.querySelector(`[name=${name}]`))])));
  };
  const actions = h("div", { class: "actions" }, h("button", { class: "primary" }, "Preview the change"), status);
  return {
    element: h("form", { onsubmit }, fields, actions, dialog),
    // What the user has typed stays until the settings themselves change.
    update(settings) {
      if (JSON.stringify(settings) !== JSON.stringify(present)) fields.replaceChildren(...settings.map(field));
      present = settings;
    },
    preview,
  };
}
