// Helpers that create HTML and SVG elements. All data from a run is inserted as text, never as markup.

/** @param {string} id */
export const byId = (id) => /** @type {HTMLElement} */ (document.getElementById(id));

/** @param {string} id the ID of an input, a select or a button */
export const field = (id) => /** @type {HTMLInputElement} */ (byId(id));

/** @param {string} name @param {string} className @param {(Node | string)[]} children */
export function element(name, className, ...children) {
  const e = document.createElement(name);
  e.className = className;
  e.append(...children);
  return e;
}

/** @param {string} className @param {() => void} act @param {(Node | string)[]} children */
export function button(className, act, ...children) {
  const e = element('button', className, ...children);
  e.onclick = act;
  return e;
}

/** @param {Element} parent @param {string} name @param {Record<string, string | number>} attributes */
export function shape(parent, name, attributes, text = '') {
  const e = document.createElementNS('http://www.w3.org/2000/svg', name);
  for (const [key, value] of Object.entries(attributes)) e.setAttribute(key, String(value));
  if (name === 'text' || name === 'title') e.textContent = text;
  else if (text) shape(e, 'title', {}, text);
  return parent.appendChild(e);
}

/** @param {string[]} head @param {(string | number)[][]} rows */
export function table(head, rows) {
  /** @param {string} cell @param {(string | number)[]} values */
  const row = (cell, values) => element('tr', '', ...values.map((v) => element(cell, '', String(v))));
  return element('table', '', row('th', head), ...rows.map((values) => row('td', values)));
}

/** @param {number} ns */
export const seconds = (ns, digits = 3) => `${(ns / 1e9).toFixed(digits)} s`;

/** @param {number} ns */
export const duration = (ns) => (ns >= 1e9 ? seconds(ns, 1) : `${(ns / 1e6).toFixed(ns < 1e7 ? 1 : 0)} ms`);

/** @param {number} n @param {string} noun */
export const count = (n, noun) => `${n} ${noun}${n === 1 ? '' : 's'}`;

/** @param {string} text @param {number} most */
export const shorten = (text, most) => (text.length > most ? text.slice(0, most - 1) + '…' : text);

/** @param {string} text */
export const capitalize = (text) => text.replace(/^[a-z](?!\d)/, (letter) => letter.toUpperCase());

/**
 * Scrolls a list to a row without scrolling the page. Does nothing if the row has the focus, as it does after a click.
 * @param {Element} list
 * @param {number} place
 */
export function scrollToRow(list, place) {
  if (place < 0 || list.children[place].matches(':focus-within')) return;
  const [frame, row] = [list, list.children[place]].map((e) => e.getBoundingClientRect());
  if (row.top < frame.top || row.bottom > frame.bottom) list.scrollTop += row.top - frame.top - frame.height / 3;
}

/**
 * Returns a clickable row for a list of events.
 * @param {number} at
 * @param {string} text
 * @param {() => void} act
 */
export function timedRow(at, text, act, className = '') {
  return element('li', className, button('row', act, element('span', 'time', seconds(at)), element('span', '', text)));
}
