// The dialog for viewing, adding and removing the team's custom emoji.

import { button, confirm, dialog, el, field, fill, form, load, thisDialog, toast } from '../../lib/dom.js';
import { count } from '../../lib/numbers.js';
import { state } from '../../lib/state.js';
import { Refusal, addRefusals } from '../../net/refusals.js';
import { runNow } from '../../net/sender.js';
import { picking, uploading } from '../../chat/on_demand.js';
import { labelOf } from '../../chat/people.js';
import { shrinkEmoji, uploadEmoji } from './emoji_image.js';
import { emojiNameOfFile, typedEmojiName } from './emoji_names.js';

const MAX_ROWS = 50;
const RULE = 'PNG, GIF, JPEG or WebP. Images over 256 KiB or 1024×1024 pixels are resized and lose any animation.';
const HIDDEN = /^\.|^(thumbs\.db|desktop\.ini)$/i;
// The error codes that concern a single file. Any other error would also affect the remaining files.
const ABOUT_FILE = ['E_BAD_EMOJI_NAME', 'E_EMOJI_TAKEN', 'E_BAD_FILE', 'E_EMPTY', 'E_TOO_LARGE'];

/**
 * The emoji picker's module, which manageEmoji loads.
 * @type {Awaited<ReturnType<typeof picking>>}
 */
let picker;

/** @param {string} why */
const sentence = (why) => `${why[0].toUpperCase()}${why.slice(1)}.`;

addRefusals({
  E_BAD_EMOJI_NAME: ({ why }) => sentence(why || 'that name is not valid'),
  E_EMOJI_TAKEN: ({ why }) => sentence(why || 'another emoji has that name'),
  E_NO_SUCH_EMOJI: 'That emoji has already been removed.',
  E_BAD_FILE: ({ why }) => sentence(why || 'the file is not a supported image'),
  E_QUOTA: ({ result }) =>
    result?.label?.startsWith('cluster-emoji')
      ? 'Your team has reached its custom emoji limit. Remove one first.'
      : 'Your team has reached its file limit.',
});

/** @param {string} code @param {string} text */
const refusal = (code, text) => Object.assign(new Error(text), { code });

/**
 * addEmoji uploads a custom emoji and reports whether it is new. An existing emoji with the same image is left
 * unchanged.
 * @param {string} name
 * @param {File} file
 * @param {Map<string, string>} keys the file keys of all emoji by name, to which the new one is added
 * @param {AbortSignal} [signal]
 */
async function addEmoji(name, file, keys, signal) {
  if (file.size === 0) throw refusal('E_EMPTY', 'The file is empty.');
  const { withoutLocation } = await uploading();
  const image = await shrinkEmoji(file).catch((error) => Promise.reject(refusal('E_BAD_FILE', error.message)));
  const bytes = await withoutLocation(image)
    .then((blob) => blob.arrayBuffer())
    .catch(() => Promise.reject(refusal('E_BAD_FILE', 'Your browser cannot read the file.')));
  const sum = [...new Uint8Array(await crypto.subtle.digest('SHA-256', bytes))]
    .map((byte) => byte.toString(16).padStart(2, '0'))
    .join('');
  if (keys.get(name)?.endsWith(sum)) return false;
  if (keys.has(name)) throw new Refusal('E_EMOJI_TAKEN');
  await uploadEmoji(name, new Blob([bytes]), signal);
  keys.set(name, sum);
  return true;
}

/** @param {Received.CustomEmoji[]} list */
const keysOf = (list) => new Map(list.map((e) => [e.name, e.file?.key ?? '']));

/**
 * askForName prompts for the name of a single new emoji.
 * @param {File} file
 * @param {Received.CustomEmoji[]} list
 */
function askForName(file, list) {
  const value = emojiNameOfFile(file.name);
  const hint = 'Use lower-case letters, digits, _ and -. People type the name between colons.';
  dialog(
    'Add an emoji',
    form(
      [el('p', el('bdi', file.name)), field('Name', 'name', { value, maxLength: 102 }, hint)],
      'Add',
      async (values) => {
        const isShown = thisDialog();
        const name = typedEmojiName(values.name.trim());
        const isNew = await addEmoji(name, file, keysOf(list));
        toast(`:${name}: ${isNew ? 'was added' : 'already exists'}.`);
        if (isShown()) showTeamEmoji(name);
      },
    ),
  );
}

/**
 * The progress report of the running bulk upload, which continues if the dialog closes.
 * @type {HTMLElement | null}
 */
let running = null;

/**
 * addAll adds an emoji for each file, named after the file. It continues after a file is rejected.
 * @param {File[]} chosen
 * @param {Received.CustomEmoji[]} list
 */
async function addAll(chosen, list) {
  const visible = chosen.filter(
    (f) => ![f.name, ...f.webkitRelativePath.split('/').slice(1)].some((n) => HIDDEN.test(n)),
  );
  const files = visible.filter((f) => f.webkitRelativePath.split('/').length <= 2);
  const nested = visible.length - files.length;
  files.sort((a, b) => (a.name < b.name ? -1 : 1));
  const stop = new AbortController();
  const bar = el('progress', { max: files.length, value: 0, ariaLabel: 'Files' });
  const status = el('p', { role: 'status' }, `Adding ${count(files.length, 'file')}. Keep this tab open.`);
  const refused = el('ul.rows');
  const buttons = el(
    'div.buttons',
    button('Stop', () => stop.abort()),
  );
  const report = el('div.parts.team-emoji', status, bar, refused, buttons);
  running = report;
  dialog('Add emoji', report);
  document.documentElement.classList.add('uploading'); // stops chat/update.js from reloading the tab
  const keys = keysOf(list);
  const totals = { added: 0, unchanged: 0, refused: 0 };
  let end = nested > 0 ? ` Skipped ${count(nested, 'file')} in subfolders.` : '';
  for (const file of files) {
    try {
      stop.signal.throwIfAborted();
      const isNew = await addEmoji(emojiNameOfFile(file.name), file, keys, stop.signal);
      totals[isNew ? 'added' : 'unchanged']++;
    } catch (thrown) {
      const { code = '', message } = /** @type {Error & {code?: string}} */ (thrown);
      if (!ABOUT_FILE.includes(code)) {
        end = ` ${stop.signal.aborted ? 'Stopped.' : message} To continue, choose the same files again.`;
        break;
      }
      totals.refused++;
      refused.append(el('li', el('div.stack', el('bdi', file.name), el('small', message))));
    }
    bar.value++;
  }
  running = null;
  document.documentElement.classList.remove('uploading');
  const text = `${count(files.length, 'file')}: ${totals.added} added, ${totals.unchanged} unchanged, ${totals.refused} rejected.${end}`;
  bar.remove();
  fill(status, text);
  const hadFocus = buttons.contains(document.activeElement);
  const back = button('Show all emoji', () => showTeamEmoji());
  fill(buttons, back);
  if (hadFocus) back.focus();
  if (!report.offsetParent) toast(text);
}

/** @param {string} label @param {boolean} isFolder @param {Received.CustomEmoji[]} list */
function chooser(label, isFolder, list) {
  const input = el('input', {
    type: 'file',
    multiple: true,
    webkitdirectory: isFolder,
    hidden: true,
    ariaLabel: label,
  });
  input.onchange = () => {
    const files = [...(input.files ?? [])];
    if (files.length === 1 && !isFolder) askForName(files[0], list);
    else addAll(files, list);
  };
  return [button(label, () => input.click(), isFolder ? '' : '.primary'), input];
}

/** @param {Received.CustomEmoji} emoji */
function renderRow({ name, by, mayRemove }) {
  const code = `:${name}:`;
  const remove = () =>
    confirm(
      'Remove this emoji?',
      ['Messages and reactions will show ', el('bdi', code), ' as text.'],
      'Remove',
      async () => {
        const isShown = thisDialog();
        await runNow({ removeEmoji: { name } });
        if (isShown()) showTeamEmoji();
      },
    );
  return el(
    'li',
    el(
      'div',
      el('span.sample', { ariaHidden: 'true' }, picker.renderAnyEmoji(code)),
      el('div.stack', el('bdi.name', code), by && el('small.name', 'Added by ', el('bdi', labelOf(by)))),
    ),
    mayRemove && button(['Remove', el('span.unseen', ` ${code}`)], remove, '.quiet'),
  );
}

/**
 * renderList renders the searchable emoji list. It limits the number of rows, so that few images are fetched.
 * @param {Received.CustomEmoji[]} list
 */
function renderList(list, typed = '') {
  const rows = el('ul.rows');
  const rest = el('p.hint', { role: 'status' });
  const show = (/** @type {string} */ text) => {
    const found = list.filter((e) => e.name.includes(typedEmojiName(text.trim())));
    fill(rows, found.slice(0, MAX_ROWS).map(renderRow));
    const more = found.length - MAX_ROWS;
    fill(rest, found.length === 0 ? 'No matching emoji.' : more > 0 && `And ${more} more. Type a name to find them.`);
  };
  const filter = el('input', {
    type: 'search',
    value: typed,
    autocapitalize: 'none',
    oninput: () => show(filter.value),
  });
  show(typed);
  return [el('label.field', `Search ${list.length} emoji`, filter), rows, rest];
}

/** @param {string} [added] the name of a newly added emoji that must be visible */
function showTeamEmoji(added = '') {
  if (running) return dialog('Add emoji', running);
  const part = el('div.parts.team-emoji');
  dialog('Custom emoji', part);
  load(part, async () => {
    const { list, mayAdd } = await picker.askForEmoji();
    return [
      mayAdd && el('div.buttons', chooser('Add images', false, list), chooser('Add a folder', true, list)),
      el(
        'p.hint',
        mayAdd
          ? `${RULE} If you add several files, each emoji is named after its file.`
          : state.me.guest
            ? 'Guests cannot add emoji.'
            : 'Only administrators can add emoji.',
      ),
      list.length > 0 ? renderList(list, list.length > MAX_ROWS ? added : '') : el('p', 'No custom emoji yet.'),
    ];
  });
}

export async function manageEmoji() {
  const isShown = thisDialog();
  picker = await picking();
  if (isShown()) showTeamEmoji();
}
