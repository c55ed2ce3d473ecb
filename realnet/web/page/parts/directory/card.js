// A user's profile card, and the form for editing one's own profile.

import { directed } from '../../lib/direction.js';
import {
  button,
  closeDialog,
  dialog,
  el,
  field,
  fill,
  formDialog,
  showError,
  thisDialog,
  toast,
} from '../../lib/dom.js';
import { state } from '../../lib/state.js';
import { askNow } from '../../net/connection.js';
import { runNow } from '../../net/sender.js';
import { localTimeOf } from '../../chat/local_time.js';
import { scheduling } from '../../chat/on_demand.js';
import { absenceOf, askAbout, avatarOf, botMark, isOnline, oneLine, onPeople, personOf } from '../../chat/people.js';
import { goTo } from '../../chat/places.js';
import { renderLine } from '../../chat/text.js';
import { photoField } from './photo.js';
import { zoneField } from './zone_field.js';

/** The profile fields, in the bit order of SetProfile.parts. */
const PARTS = /** @type {const} */ ([
  {
    name: 'displayName',
    label: 'Display name',
    most: 80,
    hint: 'If you leave this empty, people see your account name.',
  },
  { name: 'title', label: 'Title', most: 80, hint: 'Your role on the team.' },
  { name: 'status', label: 'Status', most: 140, hint: 'For example: 🌴 Away until Monday' },
]);
export const STATUS_PART = 4;
const ZONE_PART = 8;

let redraw = () => {};
onPeople(() => redraw());

/**
 * writeTo opens the DM or group DM with the named accounts.
 * @param {string[]} names
 */
export function writeTo(names) {
  closeDialog();
  goTo(`#/to/${names.join()}`);
}

/**
 * @param {string} name
 * @param {() => unknown} [back] returns to the list from which the card was opened
 */
export function showCard(name, back) {
  const card = el('div.profile');
  const isMe = name.toLowerCase() === state.me.name.toLowerCase();
  const message = button(isMe ? 'Message yourself' : 'Message', () => writeTo([name]), isMe ? '' : '.primary');
  dialog(
    'Profile',
    card,
    el(
      'div.buttons',
      isMe && button('Edit profile', editProfile, '.primary'),
      message,
      back && button('Back', back, '.quiet'),
    ),
  );
  const isShown = thisDialog();
  let isMissing = false;
  const draw = () => {
    if (!isShown()) return;
    fill(card, renderCard(name, isMissing));
    message.hidden = isMissing && !personOf(name);
  };
  (redraw = draw)();
  askAbout([name], askNow).then(
    () => {
      isMissing = true;
      draw();
    },
    (/** @type {Error} */ error) => isShown() && !personOf(name) && showError(error),
  );
}

/**
 * @param {string} name
 * @param {boolean} isMissing whether the server has been asked about this user. If so, a user who isn't in the cached
 *   directory doesn't exist
 */
function renderCard(name, isMissing) {
  const p = personOf(name);
  const facts = p
    ? [
        p.bot && 'Bot',
        p.admin ? 'Administrator' : p.guest ? 'Guest' : !p.bot && 'Member',
        absenceOf(p) || (state.online && (isOnline(name) ? 'online' : 'away')),
      ]
        .filter(Boolean)
        .join(' · ')
    : '';
  return [
    avatarOf(p?.name ?? name, true),
    el(
      'div',
      el('h3', el('bdi', p?.displayName || p?.name || name), p?.bot && botMark()),
      p?.title && el('p', el('bdi', p.title)),
      el('p.hint', p ? [el('bdi', { dir: 'ltr' }, `@${p.name}`), ` · ${facts}`] : isMissing && 'Account not found.'),
      localTimeOf(p) && el('p.hint', localTimeOf(p)),
    ),
    p?.status && el('p.status', directed(el('bdi', renderLine(p.status)))),
  ];
}

// editProfile shows the profile form. It sends only the changed fields, because another device may have changed the
// others.
export async function editProfile() {
  const isShown = thisDialog();
  const [end] = await Promise.all([
    scheduling().then((loaded) => loaded.statusEndField()),
    askAbout([state.me.name], askNow),
  ]);
  if (!isShown()) return;
  const before = personOf(state.me.name);
  const fields = PARTS.map(({ name, label, most, hint }) =>
    field(
      label,
      name,
      {
        value: before?.[name] ?? '',
        required: false,
        maxLength: 2 * most,
        autocapitalize: name === 'displayName' ? 'words' : 'sentences',
      },
      hint,
    ),
  );
  formDialog(
    'Edit profile',
    [
      photoField(),
      fields,
      end.element,
      zoneField(before?.zone ?? ''),
      el('p.hint', `Your account name is still ${state.me.name}. It is used for signing in and for @mentions.`),
    ],
    'Save',
    async (values) => {
      const [displayName, title, status] = PARTS.map(({ name }) => oneLine(values[name]));
      let parts = PARTS.reduce((bits, { name }, i) => bits | (Number(values[name] !== (before?.[name] ?? '')) << i), 0);
      // Setting the status through setProfile clears its expiry, so a status with an expiry is saved separately.
      if (parts & STATUS_PART || end.isChanged())
        parts = (await end.save(status)) ? parts & ~STATUS_PART : parts | STATUS_PART;
      const { zone = '' } = values;
      if (zone !== (before?.zone ?? '')) parts |= ZONE_PART;
      if (parts) await runNow({ setProfile: { parts, displayName, title, status, zone } });
      toast('Profile saved.');
      askAbout([state.me.name]).catch(() => {}); // on failure, the next refresh updates the profile
    },
  );
}
