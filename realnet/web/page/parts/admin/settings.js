// The settings. The server says which there are, with values and ranges, and decides about a change.
// This file adds only words.

/** @import { Section } from './admin.js' */
import { checkbox, dialog, el, field, formDialog, toast } from '../../lib/dom.js';
import { count, size } from '../../lib/numbers.js';
import { askNow } from '../../net/connection.js';
import { runNow } from '../../net/sender.js';
import { refreshPolicy } from '../../chat/signin.js';
import { row, showRows } from './elements.js';

/**
 * WORDS has a title and an explanation for each setting, in groups. TestPageExplainsEverySetting keeps it complete.
 * A setting of a later server is shown with that server's own words.
 * @type {Record<string, Record<string, string[] | undefined>>}
 */
const WORDS = {
  'Team': {
    'team-name': ['Team name', 'Shown above the conversations, in invitations, and to everybody who signs in.'],
  },
  'Signing up and in': {
    'registration': ['Who can sign up', 'Whether new people can create an account, and need an invite for it.'],
    'company-sign-in': [
      'Company sign-in',
      'If it is required, only guests and bots sign in with a password. Who has not linked their account needs a reset link once they are signed out.',
    ],
    'second-factor': [
      'Two-factor authentication',
      'If it is required, people with only a password add a passkey or an app when they sign in.',
    ],
    'session-max': [
      'Stay signed in for',
      'How long a device stays signed in. If it is off, only company accounts have a limit: 30 days.',
    ],
    'unconfirmed-max': [
      'If company sign-in is down',
      'How long people stay signed in while your company’s sign-in cannot confirm them.',
    ],
    'session-idle': [
      'Unused devices',
      'How long a device that is not in use stays signed in. If it is off, that is 90 days.',
    ],
    'login-policy': [
      'Devices at a time',
      'With one, a sign-in ends the session elsewhere. Changing to one signs out everybody who has several, also you.',
    ],
    'contact': ['Whom to ask', 'Shown under “Forgot your password?”, also to strangers.'],
    'min-password': [
      'Shortest password',
      'How many characters a new password needs. Existing passwords go on working. A server’s own --min-password wins.',
    ],
    'hide-names': [
      'Hide who has an account',
      'Whether a sign-in with an unknown name gets the same answer as a wrong password.',
    ],
    'auth': ['Passwords', 'Whether signing in needs one. This is fixed when Parley is set up.'],
    'max-devices': ['Devices per account', 'How many browsers and terminals one account can be signed in on.'],
    'max-logins': ['Sign-ins per day', 'How often one account can sign in on a new device in a day.'],
    'max-invites': ['Open invites', 'How many open invites one administrator can have.'],
  },
  'Messages': {
    'max-body': ['Longest message', '1 KiB is about 1,000 Latin letters, or 340 Chinese characters.'],
    'send-rate': [
      'Messages per second',
      'How fast one account can go on writing. 0 turns off this limit and several others.',
    ],
    'send-burst': ['Messages at once', 'How many one account can send before the limit per second applies.'],
    'daily-bytes': ['Text per day', 'How much one account can write in a day. 1 MiB is about a million letters.'],
    'max-queue': [
      'Waiting messages',
      'How many can wait for somebody who is away. Then further direct messages are refused.',
    ],
    'edit': [
      'Editing',
      'For how long authors can edit a message. An edit erases the earlier text. Only an operator can change this.',
    ],
    'take-back': ['Deleting', 'For how long authors can delete a message. Only an operator can change this.'],
    'max-reactions': ['Reactions', 'How many different emoji one message can have.'],
    'max-scheduled': ['Scheduled per account', 'How many scheduled messages and reminders one account can have.'],
    'cluster-scheduled': ['Scheduled in all', 'How many scheduled messages and reminders all accounts can have.'],
    'add-emoji': ['Custom emoji', 'Who can add the team’s own emoji. Guests never can.'],
    'max-blocked': ['Blocked people', 'How many people one account can block.'],
  },
  'Rooms': {
    'max-members': ['Members of a room', 'How many people one room can have.'],
    'max-rooms': ['Active rooms per creator', 'How many of the rooms that one account has created can be active.'],
    'max-created': ['All rooms per creator', 'How many rooms one account can create, counting archived ones.'],
    'max-joined': ['Joined rooms', 'How many active rooms one account can join or create.'],
    'max-added': ['People added, in all', 'How many memberships one account can make by adding people to rooms.'],
    'max-added-person': ['Rooms per added person', 'To how many rooms one account can add the same person.'],
    'max-added-room': ['People added to one room', 'How many people a member who is no owner can add to a room.'],
    'cluster-rooms': ['Rooms in all', 'How many active rooms the team can have.'],
    'cluster-memberships': ['Memberships in all', 'How many members all rooms can have together.'],
  },
  'Files': {
    'max-file': ['Largest file', 'How large one file can be.'],
    'file-quota': ['Files per account', 'How much the files of one account can take in all.'],
    'guest-daily-files': ['Uploads of a guest per day', 'How much one guest can upload in a day.'],
    'file-quota-cluster': ['Files in all', 'How much all files can take together.'],
  },
  'Notifications': {
    'push': [
      'Push notifications',
      'Whether the servers notify devices on which Parley is closed. The browsers’ push services cannot read the text. Only an operator can change this.',
    ],
    'push-delay': ['Time to read first', 'How long a message can be read elsewhere before a notification is sent.'],
    'push-hosts': [
      'More push services',
      'Hosts that the servers send to, besides those of Google, Mozilla, Microsoft and Apple. Only an operator can change this.',
    ],
  },
  'Backups': {
    'backup-every': ['Time between backups', 'How often each server makes one. A server’s own schedule wins.'],
    'backup-keep': ['Backups to keep', 'How many each server keeps. It deletes older ones.'],
    'backup-recipient': [
      'Encryption',
      'The public keys for which backups are encrypted. Without one of the secret keys, nobody can restore them. Only an operator can change this.',
    ],
  },
  'Other': {
    'lease': ['Time until offline', 'For how many seconds a silent device still counts as in use.'],
    'page-accounts': ['Names loaded at once', 'How many names a list can load in one step.'],
    'page-messages': ['Messages loaded at once', 'How many messages a conversation can load in one step.'],
  },
};

/** @type {Record<string, string | undefined>} the words for a value, by NAME=VALUE */
const CHOICES = {
  'registration=open': 'Anybody',
  'registration=invite': 'Invited people',
  'registration=closed': 'Nobody',
  'login-policy=exclusive': 'One',
  'login-policy=multi': 'Several',
  'auth=password': 'Needed',
  'auth=open': 'None',
  'hide-names=on': 'On',
  'hide-names=off': 'Off',
  'take-back=day': 'For a day',
  'take-back=always': 'At any age',
  'edit=day': 'For a day',
  'edit=always': 'At any age',
  'company-sign-in=optional': 'Optional',
  'company-sign-in=required': 'Required',
  'second-factor=optional': 'Optional',
  'second-factor=required': 'Required',
  'push=on': 'On',
  'push=off': 'Off',
  'add-emoji=members': 'Members',
  'add-emoji=admins': 'Administrators',
};

/** @param {string} digits */
const grouped = (digits) => BigInt(digits).toLocaleString();

const IN_BYTES = ['max-body', 'daily-bytes']; // servers take only a number for these
/** @type {Record<string, string>} */
const TIME_UNITS = { s: 'second', m: 'minute', h: 'hour', d: 'day' };

/** inWords writes out the units of sizes and times: 12h is 12 hours. @param {string} text */
const inWords = (text) =>
  text
    .replace(/(\d+)([smhd])(?![a-z])/g, (_, n, unit) => `${count(Number(n), TIME_UNITS[unit])} `)
    .replace(/(\d)(([KMGT]i)?B)/g, '$1 $2')
    .replace(/ ( |$)/g, '$1');

/** bytesIn gives the digits of a size such as 64 MiB, or nothing. @param {string} text */
function bytesIn(text) {
  const [, n, unit] = text.toUpperCase().match(/^(\d+(?:\.\d+)?) *([KMGT])I?B$/) ?? [];
  return unit ? `${Math.round(Number(n) * 1024 ** ' KMGT'.indexOf(unit))}` : '';
}

/** withShortUnits reverses inWords: 12 hours is 12h. @param {string} text */
const withShortUnits = (text) => text.replace(/(?:(s)econd|(m)inute|(h)our|(d)ay)s?| /g, '$1$2$3$4');

/** secondsIn converts a duration such as 1m30s to seconds, or returns 0 for any other text. @param {string} text */
function secondsIn(text) {
  const parts = withShortUnits(text).match(/^(?:(\d+)d)?(?:(\d+)h)?(?:(\d+)m)?(?:(\d+)s)?$/) ?? [];
  return [86400, 3600, 60, 1].reduce((sum, unit, i) => sum + unit * Number(parts[i + 1] ?? 0), 0);
}

/** asValue reads what describe has written, and gives it as servers take it. @param {Setting} s @param {string} typed */
function asValue({ name, range, hasUnits }, typed) {
  if (IN_BYTES.includes(name) && bytesIn(typed)) return bytesIn(typed);
  if (name === 'lease' && secondsIn(typed)) return `${secondsIn(typed)}`; // servers accept only a number
  if (hasUnits) return withShortUnits(typed);
  // as the page writes numbers
  return range && /^\d{1,3}([\s,.'’]\d{3})+$/.test(typed) ? typed.replace(/\D/g, '') : typed;
}

/** @param {Received.Setting} setting @param {boolean} unlimited send-rate is 0 */
function describe({ name, value, allowed, meaning }, unlimited) {
  const group = Object.keys(WORDS).find((g) => Object.hasOwn(WORDS[g], name)) ?? 'Other';
  const [title, text] = WORDS[group][name] ?? [name, meaning];
  const range = allowed
    .match(/^(\d+) to (\d+)$/)
    ?.slice(1)
    .map((digits) => (IN_BYTES.includes(name) ? size(Number(digits)) : grouped(digits)))
    .join(' to ');
  const hasUnits = /\d[a-z]+ to \d/i.test(allowed);
  const isRound = IN_BYTES.includes(name) && bytesIn(size(Number(value))) === value; // so saving it changes nothing
  const written = hasUnits ? inWords(value) : isRound ? size(Number(value)) : value;
  return {
    name,
    value: written,
    hasUnits,
    group,
    title,
    range,
    allowed: hasUnits ? inWords(allowed) : allowed,
    text:
      unlimited && meaning.includes('off where send-rate is 0')
        ? `${text} Off while “Messages per second” is 0.`
        : text,
    choices: /^(\w+, )*\w+ or \w+$/.test(allowed) ? allowed.split(/, | or /) : null,
    fixed: meaning.endsWith('; fixed') || meaning.endsWith('only operators set it'),
    shown:
      CHOICES[`${name}=${value}`] ??
      (IN_BYTES.includes(name)
        ? size(Number(value))
        : range
          ? grouped(value)
          : written.replace(/^off$/, group === 'Files' ? 'No limit' : 'Off') || 'Not set'),
  };
}

/** @typedef {ReturnType<typeof describe>} Setting */

/** @returns {Section} */
export function settingsSection() {
  const groups = Object.entries(WORDS).map(([name, words]) => {
    const list = el('ul.entries');
    return { name, order: Object.keys(words), list, element: el('div.group', { hidden: true }, el('h3', name), list) };
  });
  async function update() {
    const { settings } = (await askNow({ listSettings: {} })).settings;
    const all = settings.map((s) =>
      describe(
        s,
        settings.some((o) => o.name === 'send-rate' && o.value === '0'),
      ),
    );
    for (const { name, order, list, element } of groups) {
      const own = all.filter((s) => s.group === name).sort((a, b) => order.indexOf(a.name) - order.indexOf(b.name));
      element.hidden = own.length === 0;
      showRows(list, own, (s) =>
        row(`setting-${s.name}`, () => showSetting(s), {
          title: s.title,
          text: s.text,
          after: el('bdi.value', s.shown),
        }),
      );
    }
  }
  return { content: [el('p.hint', 'A change holds at once, on all servers.'), groups.map((g) => g.element)], update };
}

/** @param {Setting} s */
function renderField({ name, value, title, choices, range, allowed }) {
  if (choices) {
    return el(
      'fieldset.choices',
      el('legend.unseen', title),
      choices.map((c) =>
        checkbox(CHOICES[`${name}=${c}`] ?? c, 'value', { type: 'radio', value: c, checked: c === value }),
      ),
    );
  }
  return field(
    'Value',
    'value',
    { value, required: false, maxLength: 250, inputMode: range && !IN_BYTES.includes(name) ? 'numeric' : 'text' },
    range ? `From ${range}.` : `Allowed: ${allowed}.`,
  );
}

/** @param {Setting} s */
function showSetting(s) {
  const text = el('p', s.text);
  const hint = el('p.hint', 'In commands and refusals it is called ', el('code', s.name), '.');
  if (s.fixed) return dialog(s.title, text, el('p', el('b', s.shown)), hint);
  return formDialog(s.title, [text, renderField(s), hint], 'Save', async (values) => {
    const value = asValue(s, values.value.trim());
    await runNow({ set: { name: s.name, value } }).catch((error) => {
      if (error.code === 'E_NO_PROVIDER') throw new Error('An operator must run parleyd sso set first.');
      if (error.code === 'E_LINK_NEEDED')
        throw new Error('Link your own account first, under Settings and Signing in.');
      const wanted = s.range
        ? `The value must be ${IN_BYTES.includes(s.name) ? 'a size' : 'a whole number'} from ${s.range}`
        : `Allowed: ${s.allowed}`;
      throw error.code === 'E_BAD_SETTING'
        ? Object.assign(new Error(`Nothing was changed. ${wanted}.`), { field: 'value' })
        : error;
    });
    toast(`“${s.title}” is saved.`);
    refreshPolicy();
  });
}
