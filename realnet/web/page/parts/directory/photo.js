// Sets and removes the user's profile photo. A change takes effect immediately, even if the rest of the profile isn't
// saved.

import { button, clearErrors, el, fill, showError } from '../../lib/dom.js';
import { state } from '../../lib/state.js';
import { askNow } from '../../net/connection.js';
import { runNow } from '../../net/sender.js';
import { uploading } from '../../chat/on_demand.js';
import { askAbout, avatarOf, personOf } from '../../chat/people.js';

const HINT = 'PNG, JPEG, GIF or WebP. Your photo is cropped to a square.';

/**
 * Cancels the latest upload when the user makes another change. Closing the dialog doesn't cancel it.
 * @type {AbortController | null}
 */
let upload = null;

export function photoField() {
  const status = el('small', { role: 'status' });
  const input = el('input', {
    type: 'file',
    accept: 'image/png,image/jpeg,image/gif,image/webp',
    hidden: true,
    ariaLabel: 'Photo',
  });
  const choose = button('', () => input.click());
  const remove = button('Remove', () => change('Photo removed.', () => runNow({ setPhoto: { file: 0 } })), '.quiet');

  /** @param {string} text */
  function draw(text) {
    const hadFocus = document.activeElement === remove;
    remove.hidden = !personOf(state.me.name)?.photo;
    fill(choose, remove.hidden ? 'Add a photo' : 'Change photo');
    fill(status, text);
    if (hadFocus && remove.hidden) choose.focus();
  }

  /** @param {string} done @param {(signal: AbortSignal) => Promise<unknown>} action */
  async function change(done, action) {
    upload?.abort();
    const { signal } = (upload = new AbortController());
    clearErrors();
    try {
      await action(signal);
      await askAbout([state.me.name], askNow).catch(() => {}); // on failure, the next refresh updates the photo
      if (!signal.aborted) draw(done);
    } catch (error) {
      if (signal.aborted) return;
      draw(HINT);
      showError(/** @type {Error} */ (error));
    }
  }

  input.onchange = () => {
    const [file] = input.files ?? [];
    input.value = ''; // so that the same file can be chosen again
    if (!file) return;
    const bar = el('progress', { ariaLabel: 'Upload' });
    fill(status, 'Uploading… ', bar);
    change('Photo saved.', async (signal) =>
      (await uploading()).setPhoto(file, {
        signal,
        onprogress: (/** @type {number} */ part) => {
          bar.value = part;
        },
      }),
    );
  };
  draw(HINT);
  return el('div.photo', avatarOf(state.me.name), el('div', el('div.buttons', choose, remove), status), input);
}
