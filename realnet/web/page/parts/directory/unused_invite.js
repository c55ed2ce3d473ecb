// The notice for someone who opens an invite although they have an account. An invite only creates new accounts.

import { $, button, el } from '../../lib/dom.js';
import { state } from '../../lib/state.js';
import { browseRooms } from './rooms.js';

export function explainUnusedInvite() {
  const { name, guest } = state.me;
  /** @type {HTMLElement} */
  const notice = el(
    'div.absent',
    { role: 'status' },
    el(
      'p',
      `This invite is for a new account, and you are already signed in as ${name}. It has not added you to any room. `,
      `Ask the person who sent it to add you${guest ? '' : ', or join a public room yourself'}.`,
    ),
    el(
      'div.buttons',
      !guest && button('Browse rooms', browseRooms),
      button('Dismiss', () => notice.remove(), '.quiet'),
    ),
  );
  $('notice').before(notice);
}
