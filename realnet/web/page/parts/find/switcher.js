// The quick switcher in the search dialog. It jumps to a room, user or group DM, autocompletes from: and in:, and
// treats any other input as a search. A search moves the field and its results into the side panel.

/** @import { Option } from './list.js' */
import { clearErrors, el, textFields } from '../../lib/dom.js';
import { remember, state } from '../../lib/state.js';
import { isOnScreen, showPanel } from '../../chat/panel.js';
import { OptionList, ROWS, complete } from './list.js';
import { Directory, EXACT, byFit } from './names.js';
import { lastWords, moveFocus, searchParts } from './search.js';

const JUMP = /^\s*([@#＠＃]?)([^:"*]*?)\s*$/;
const FILTER = /(?<=(?:^|\s)[-−－]?)(from|in)[:：]([@#＠＃]?)([^\s"]*)$/i;

/**
 * startSwitcher takes over the form that chat/on_demand.js has opened, and returns the results element to show below
 * it.
 * @param {HTMLFormElement} form
 * @param {{edited: boolean, entered: boolean}} meanwhile what the user did while this file was loading
 */
export function startSwitcher(form, meanwhile) {
  const [input] = textFields(form);
  input.role = 'combobox';
  const list = new OptionList(input, take);
  const directory = new Directory(() => isOffering && offer());
  const { onlyHere, results } = searchParts();
  let isOffering = meanwhile.edited || !input.value; // false while the dialog shows the last search's results
  // Once there are results, Enter on a plain word searches again, and only a # or @ prefix jumps.
  let hasResults = false;
  // Ctrl+K overrides that until the next search, or until the field loses the focus.
  let isSwitching = false;

  /** @param {string} sign @param {string} part */
  const names = (sign, part, withGroups = true) =>
    [
      ...(/[@＠]/.test(sign) ? [] : directory.rooms(part)),
      ...(/[#＃]/.test(sign) ? [] : [...directory.people(part), ...(withGroups ? directory.groups(part) : [])]),
    ].sort(byFit);
  const filterAtCaret = () => input.value.slice(0, input.selectionEnd ?? 0).match(FILTER);

  /** @param {string} sign @param {string} part @returns {Option[]} */
  function jumps(sign, part) {
    const all = names(sign, part);
    if (part) return all.sort((a, b) => Number(b.fit === EXACT) - Number(a.fit === EXACT)).slice(0, ROWS - 1);
    const others = all.filter((n) => n.text.replace('@', '') !== state.open?.name);
    return others.sort((a, b) => Number(!a.unread) - Number(!b.unread)).slice(0, ROWS);
  }

  function offer() {
    const [filter, jump] = [filterAtCaret(), input.value.match(JUMP)];
    if (filter) {
      const found = filter[1].toLowerCase() === 'from' ? names('@', filter[3], false) : names(filter[2], filter[3]);
      list.show(
        'Names',
        found.slice(0, ROWS).map((n) => ({ ...n, href: undefined, unread: 0 })),
      );
    } else {
      const options = jump ? jumps(jump[1], jump[2]) : [];
      if (options.length > 0 && jump?.[2])
        options.push({ text: '', label: `Search for “${input.value.trim()}”`, icon: () => el('span.hash', '↵') });
      const searches = hasResults && !isSwitching && jump?.[2] && !jump[1];
      list.show('Rooms and people', options, searches ? options.at(-1) : options.find((o) => !o.weak));
    }
    results.hidden = list.options.length > 0;
  }

  /** @param {Option} option */
  function take({ href, text }) {
    const filter = filterAtCaret();
    if (href) leaveForJump();
    else if (text && filter) complete(input, (filter.index ?? 0) + filter[1].length + 1, text);
    else form.requestSubmit();
  }

  function showResults() {
    isOffering = results.hidden = false;
    list.close();
  }

  function leaveForJump() {
    input.value = lastWords();
    remember('search', input.value);
    setTimeout(showResults); // deferred until the browser has followed the option's link
  }

  function moveToPanel() {
    hasResults = true;
    isSwitching = false;
    showPanel('Search', form.parentElement ?? form);
  }

  // enter handles the Enter key. It first waits for the server, which may know a better match, so that the result
  // doesn't depend on typing speed.
  async function enter() {
    const { value } = input;
    const part = isOffering && value.match(JUMP)?.[2];
    if (part && part !== list.active?.label) await directory.answered();
    if (input.value !== value || !isOnScreen(form)) return;
    if (list.active) list.click(list.active);
    else form.requestSubmit();
  }

  input.addEventListener('input', () => {
    isOffering = true;
    clearErrors();
    list.typed();
    offer();
  });
  input.addEventListener('blur', () => (isSwitching = false));
  // showSearch sends this event if the user presses Ctrl+K while the results are open.
  input.addEventListener('switching', () => (isSwitching = true));
  form.addEventListener('submit', () => {
    showResults();
    moveToPanel();
  });
  results.onclick = (event) => void (/** @type {Element} */ (event.target).closest('a') && moveToPanel());
  input.onkeydown = (event) => {
    if (event.isComposing || event.shiftKey || event.altKey || event.ctrlKey || event.metaKey) return;
    const completion = event.key === 'Tab' && filterAtCaret() && (list.active ?? list.options[0]);
    if (event.key === 'Enter') enter();
    else if (completion) take(completion);
    else if (!list.move(event)) return moveFocus(event);
    event.preventDefault();
  };
  form.classList.add('switcher');
  form.append(
    list.element,
    onlyHere,
    el(
      'small',
      ['Search also matches other forms of a word. Use ', el('code', '"quotes"'), ' for an exact match and '],
      [el('code', '-word'), ' to exclude a word. Filters:'],
      el(
        'span.examples',
        [
          'from:@ada',
          'in:#ops',
          '-in:#alerts',
          'has:link',
          'has:file',
          'is:thread',
          'on:friday',
          'after:2026-03-14',
        ].map((example) => el('code', example)),
      ),
    ),
  );
  results.hidden = false;
  if (isOffering) offer();
  if (meanwhile.entered) enter();
  return results;
}
