// The name fields of the sign-up form. Input that is a valid account name is used as one. Any other input becomes the
// display name, and the form suggests an account name for it.

import { el, field, textFields, toast } from '../lib/dom.js';
import { fold } from '../lib/fold.js';
import { on, state } from '../lib/state.js';
import { NAME_RULE } from '../net/refusals.js';
import { run } from '../net/sender.js';
import { BROADCASTS } from './markup.js';
import { askAbout, oneLine } from './people.js';

// The localStorage key that holds the requested display name from sign-up until a server has responded.
const WISH = 'display name';

/** @param {string} name */
export const isAccountName = (name) => /^[a-z0-9][\w.-]{0,31}$/i.test(name);

/** @param {string} name @param {number} most */
const cutName = (name, most) => name.slice(0, most).replace(/[._-]+$/, '');

/**
 * propose derives an account name such as "zoe.muller" from "Zoë Müller", as accountname.Propose does. It returns an
 * empty string for a name without Latin letters.
 * @param {string} name
 */
export function propose(name) {
  const words = fold(name)
    .split(/[\s.,@]/)
    .map((word) => word.replace(/[^\w-]/g, '').replace(/^[_-]+|[_-]+$/g, ''));
  const proposal = cutName(words.filter(Boolean).join('.'), 32);
  return /[a-z]/.test(proposal) ? proposal : '';
}

/**
 * nextName appends or increments a numeric suffix, as accountname.Next does.
 * @param {string} taken
 */
function nextName(taken) {
  const stem = taken.replace(/\d+$/, '');
  const last = parseInt(taken.slice(stem.length));
  const number = `${last < 2 ** 32 ? last + 1 : 2}`;
  return cutName(stem, 32 - number.length) + number;
}

export function signupNames() {
  const first = field(
    'Name',
    'name',
    { autocomplete: 'username', maxLength: 80 },
    'Your full name in any language, or a short name such as ada.',
  );
  const why = el('span');
  const second = field('Account name', 'account', { autocomplete: 'username', maxLength: 64, disabled: true }, [
    why,
    NAME_RULE,
  ]);
  const [[name], [account]] = [textFields(first), textFields(second)];
  let proposed = '';
  let taken = ''; // the last suggestion that was already taken
  second.hidden = true;

  function update() {
    const typed = oneLine(name.value);
    second.hidden = account.disabled = !typed || isAccountName(typed);
    name.autocomplete = second.hidden ? 'username' : 'name';
    const base = propose(typed);
    if (account.value === proposed || !account.value) account.value = proposed = taken ? nextName(taken) : base;
    why.textContent = base ? 'Used for signing in and for @mentions. ' : 'Choose an account name in Latin letters. ';
  }
  name.oninput = () => {
    taken = '';
    update();
  };

  /**
   * create calls signUp with the chosen account name, and saves the display name so that it is set afterwards.
   * @param {(accountName: string) => Promise<unknown>} signUp
   */
  async function create(signUp) {
    const wanted = second.hidden ? name.value.trim() : account.value.trim();
    localStorage.removeItem(WISH);
    if (BROADCASTS.includes(wanted.toLowerCase()))
      throw Object.assign(new Error(`@${wanted} mentions a whole room, so it cannot be an account name.`), {
        field: second.hidden ? 'name' : 'account',
      });
    if (second.hidden)
      return signUp(wanted).catch((error) => {
        if (error.code === 'E_NAME_TAKEN' && !error.label) error.message += ' If the account is yours, choose Sign in.';
        throw error;
      });
    localStorage.setItem(WISH, JSON.stringify([wanted, oneLine(name.value)]));
    return signUp(wanted).catch((error) => {
      if (error.code) localStorage.removeItem(WISH); // without an error code, the sign-up may have succeeded
      if (error.field === 'name') error.field = 'account';
      if (error.code === 'E_NAME_TAKEN' && wanted === proposed) {
        taken = wanted;
        update();
        error.message = `${wanted} is taken. Try ${proposed}, or choose another account name.`;
      }
      throw error;
    });
  }
  return { fields: [first, second], create };
}

let isSetting = false;

on('listed', async () => {
  const [name, displayName] = JSON.parse(localStorage.getItem(WISH) ?? '[]');
  if (name !== state.me.name || isSetting) return;
  isSetting = true;
  await run({ setProfile: { parts: 1, displayName } }).catch((error) =>
    toast(`Your account name is ${name}, but your display name was not saved: ${error.message}`),
  );
  localStorage.removeItem(WISH);
  await askAbout([name]);
});
