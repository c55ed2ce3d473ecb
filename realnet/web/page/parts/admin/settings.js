// The Settings section. The server supplies the list of settings with their values and ranges, and validates changes.
// This file adds only labels, descriptions and formatting.

/** @import { Section } from './admin.js' */
import { button, checkbox, dialog, el, field, formDialog, textFields, toast } from '../../lib/dom.js';
import { fold } from '../../lib/fold.js';
import { count, size } from '../../lib/numbers.js';
import { askNow } from '../../net/connection.js';
import { runNow } from '../../net/sender.js';
import { refreshPolicy } from '../../chat/signin.js';
import { row, setText, showRows } from './elements.js';

/**
 * WORDS contains a title and description for each setting, by group. TestPageExplainsEverySetting checks that it is
 * complete. A setting from a newer server is shown with that server's description.
 * @type {Record<string, Record<string, string[] | undefined>>}
 */
const WORDS = {
  'Team': {
    'team-name': ['Team name', 'Shown in the sidebar, in invites and on the sign-in page.'],
    'call-url': [
      'Meeting link',
      'Turns on calls. Enter an HTTPS URL with {id} after the host, such as https://meet.example.com/{id}, or leave it empty to turn calls off. It is visible before sign-in, so it must not contain secrets.',
    ],
  },
  'Sign-up and sign-in': {
    'registration': ['Who can sign up', 'Whether people can create accounts, and whether they need an invite.'],
    'company-sign-in': [
      'Single sign-on (SSO)',
      'If SSO is required, only guests and bots can use a password. Anyone who has not linked their account will need a reset link after signing out.',
    ],
    'second-factor': [
      'Two-factor authentication',
      'If 2FA is required, people who only have a password must add a passkey or an authenticator app when they sign in.',
    ],
    'session-max': [
      'Session duration',
      'How long a device stays signed in. If this is off, only SSO sessions expire, after 30 days.',
    ],
    'unconfirmed-max': [
      'SSO outage grace period',
      'How long people stay signed in while your SSO provider is unavailable.',
    ],
    'session-idle': [
      'Idle device timeout',
      'How long an unused device stays signed in. If this is off, the timeout is 90 days.',
    ],
    'login-policy': [
      'Simultaneous devices',
      'With one device, signing in ends any other session. Switching to one signs out everyone who has multiple devices, including you.',
    ],
    'contact': ['Support contact', 'Shown publicly under “Forgot your password?”.'],
    'min-password': [
      'Minimum password length',
      'Applies to new passwords only. A server’s --min-password flag overrides this setting. Only an operator can change this.',
    ],
    'hide-names': [
      'Hide who has an account',
      'Whether signing in with an unknown account name gives the same error as an incorrect password.',
    ],
    'auth': ['Passwords', 'Whether a password is required to sign in. This cannot be changed after setup.'],
    'max-devices': ['Devices per account', 'How many browsers and terminals one account can be signed in on.'],
    'max-logins': ['Sign-ins per day', 'How often one account can sign in on a new device in a day.'],
    'max-invites': ['Active invites', 'How many active invites one administrator can have.'],
  },
  'Messages': {
    'max-body': ['Maximum message size', '1 KiB is about 1,000 Latin letters, or 340 Chinese characters.'],
    'send-rate': [
      'Messages per second',
      'The sustained sending rate per account. 0 turns off this limit and several others.',
    ],
    'send-burst': ['Message burst', 'How many messages an account can send before the per-second limit applies.'],
    'daily-bytes': ['Text per day', 'How much one account can write in a day. 1 MiB is about a million letters.'],
    'max-queue': [
      'Undelivered messages',
      'How many messages can be queued for someone who is offline. Further DMs are rejected.',
    ],
    'edit': [
      'Editing',
      'How long authors can edit their messages. Editing erases the previous text. Only an operator can change this.',
    ],
    'take-back': ['Deleting', 'How long authors can delete their messages. Only an operator can change this.'],
    'max-reactions': ['Reactions', 'How many different emoji one message can have.'],
    'max-scheduled': ['Scheduled items per account', 'How many scheduled messages and reminders one account can have.'],
    'cluster-scheduled': [
      'Scheduled items in total',
      'How many scheduled messages and reminders the whole team can have.',
    ],
    'add-emoji': ['Custom emoji', 'Who can add custom emoji. Guests cannot.'],
    'link-previews': [
      'Link previews',
      'Whether the servers fetch a preview when a member writes a link. This tells the site about the link, and can use up a link that works only once.',
    ],
    'max-blocked': ['Blocked people', 'How many people one account can block.'],
  },
  'Rooms': {
    'max-members': ['Members per room', 'How many people one room can have.'],
    'max-rooms': ['Active rooms per creator', 'How many active rooms one account can create.'],
    'max-created': ['Total rooms per creator', 'How many rooms one account can create, including archived rooms.'],
    'max-joined': ['Joined rooms', 'How many active rooms one account can join or create.'],
    'max-added': ['People added in total', 'How many times one account can add people to rooms.'],
    'max-added-person': ['Rooms per added person', 'How many rooms one account can add the same person to.'],
    'max-added-room': ['People added to one room', 'How many people a member who is not an owner can add to a room.'],
    'cluster-rooms': ['Total rooms', 'How many active rooms the team can have.'],
    'cluster-memberships': ['Total memberships', 'The maximum number of members across all rooms.'],
  },
  'Files': {
    'max-file': ['Maximum file size', 'The largest file that can be uploaded.'],
    'file-quota': ['Storage per account', 'How much space one account’s files can use.'],
    'guest-daily-files': ['Daily uploads per guest', 'How much one guest can upload in a day.'],
    'file-quota-cluster': ['Total storage', 'How much space all files can use.'],
  },
  'Notifications': {
    'push': [
      'Push notifications',
      'Whether devices are notified while Parley is closed. Browser push services cannot read the text. Only an operator can change this.',
    ],
    'push-delay': [
      'Notification delay',
      'How long to wait for a message to be read on another device before sending a push notification.',
    ],
    'push-hosts': [
      'Additional push services',
      'Push service hosts to allow in addition to those of Google, Mozilla, Microsoft and Apple. Only an operator can change this.',
    ],
  },
  'Backups': {
    'backup-every': [
      'Time between backups',
      'How often each server creates a backup. A server’s own schedule overrides this setting. Only an operator can change this.',
    ],
    'backup-keep': [
      'Backups to keep',
      'How many backups each server keeps. Older backups are deleted once their period has passed. Only an operator can change this.',
    ],
    'backup-continuous': [
      'Continuous backup',
      'Backs up each change within seconds. Deleted messages then remain in the encrypted backups until those are pruned. Only an operator can change this.',
    ],
    'backup-location': [
      'Location',
      'The bucket or directory in which each server keeps its backups. Only an operator can change this.',
    ],
    'backup-off-site': [
      'Expect an off-site backup',
      'Whether the cluster is unhealthy if its backups are only in the servers’ default folders. Only an operator can change this.',
    ],
    'backup-recipient': [
      'Encryption',
      'The public keys used to encrypt backups. Restoring requires one of the matching private keys. Only an operator can change this.',
    ],
  },
  'Other': {
    'lease': ['Offline timeout', 'How many seconds an unresponsive device still counts as online.'],
    'page-accounts': ['Names per page', 'How many names a list can load per request.'],
    'page-messages': ['Messages per page', 'How many messages a conversation can load per request.'],
  },
};

/**
 * The display labels for setting values, keyed by NAME=VALUE.
 * @type {Record<string, string | undefined>}
 */
const CHOICES = {
  'registration=open': 'Anyone',
  'registration=invite': 'Invited people',
  'registration=closed': 'No one',
  'login-policy=exclusive': 'One',
  'login-policy=multi': 'Multiple',
  'auth=password': 'Required',
  'auth=open': 'None',
  'link-previews=on': 'On',
  'link-previews=off': 'Off',
  'hide-names=on': 'On',
  'hide-names=off': 'Off',
  'take-back=day': 'For a day',
  'take-back=always': 'At any time',
  'edit=day': 'For a day',
  'edit=always': 'At any time',
  'company-sign-in=optional': 'Optional',
  'company-sign-in=required': 'Required',
  'second-factor=optional': 'Optional',
  'second-factor=required': 'Required',
  'backup-continuous=on': 'On',
  'backup-continuous=off': 'Off',
  'backup-off-site=on': 'On',
  'backup-off-site=off': 'Off',
  'push=on': 'On',
  'push=off': 'Off',
  'add-emoji=members': 'Members',
  'add-emoji=admins': 'Administrators',
};

/** @param {string} digits */
const grouped = (digits) => BigInt(digits).toLocaleString();

// The words that find the retention policy, which has its own section.
const RETENTION_WORDS = 'retention policy keep history erase delete old messages expire expiry';
// The size settings for which servers accept only a plain number of bytes, without a unit.
const IN_BYTES = ['max-body', 'daily-bytes'];
// The settings whose values are text, which may only resemble a size or a duration.
const FREE_TEXT = ['team-name', 'call-url', 'contact', 'push-hosts', 'backup-recipient', 'backup-location'];
/** @type {Record<string, string>} */
const TIME_UNITS = { s: 'second', m: 'minute', h: 'hour', d: 'day' };

/**
 * inWords formats sizes and durations for display. For example, 12h becomes 12 hours.
 * @param {string} text
 */
const inWords = (text) =>
  text
    .replace(/(\d+)([smhd])(?![a-z])/g, (_, n, unit) => `${count(Number(n), TIME_UNITS[unit])} `)
    .replace(/(\d)(([KMGT]i)?B)/g, '$1 $2')
    .replace(/ ( |$)/g, '$1');

/**
 * bytesIn converts a size such as 64 MiB to a byte count in digits, or returns an empty string for any other text.
 * @param {string} text
 */
function bytesIn(text) {
  const [, n, unit] = text.toUpperCase().match(/^(\d+(?:\.\d+)?) *([KMGT])I?B$/) ?? [];
  return unit ? `${Math.round(Number(n) * 1024 ** ' KMGT'.indexOf(unit))}` : '';
}

/** @type {Record<string, number>} */
const UNIT_SECONDS = { w: 604800, d: 86400, h: 3600, m: 60, s: 1 };
// TERM matches a number and its unit, as internal/text/period does. M is not a unit, because it may be meant as months.
const TERM = /(\d+(?:\.\d+)?) *((?:week|day|hour|hr|minute|min|second|sec)s?|[wdhms])(?![a-z])(?:,? +(?:and +)?)?/g;

/**
 * secondsIn converts a duration such as 1m30s or "2 weeks" to seconds, or returns 0 for any other text.
 * @param {string} text
 */
function secondsIn(text) {
  const lower = text.replace(/[a-z]{2,}/gi, (word) => word.toLowerCase());
  if (lower.replace(TERM, '')) return 0;
  return [...lower.matchAll(TERM)].reduce((sum, [, n, unit]) => sum + Number(n) * UNIT_SECONDS[unit[0]], 0);
}

/**
 * withShortUnits reverses inWords. For example, 12 hours becomes 12h. Servers know no weeks.
 * @param {string} text
 */
function withShortUnits(text) {
  let left = secondsIn(text);
  if (!left || !Number.isInteger(left)) return text.replaceAll(' ', '');
  let short = '';
  for (const unit of 'dhms') {
    if (left >= UNIT_SECONDS[unit]) short += Math.floor(left / UNIT_SECONDS[unit]) + unit;
    left %= UNIT_SECONDS[unit];
  }
  return short;
}

/**
 * asValue converts a setting's value as the user typed it, such as "12 hours" or "64 MiB", to the format that servers
 * accept.
 * @param {Setting} s
 * @param {string} typed
 */
function asValue({ name, range, hasUnits }, typed) {
  if (IN_BYTES.includes(name) && bytesIn(typed)) return bytesIn(typed);
  // Servers accept the offline timeout (lease) only as a number of seconds.
  if (name === 'lease' && secondsIn(typed)) return `${secondsIn(typed)}`;
  if (hasUnits) return withShortUnits(typed);
  // Accept thousands separators, because the app displays numbers with them.
  return range && /^\d{1,3}([\s,.'’]\d{3})+$/.test(typed) ? typed.replace(/\D/g, '') : typed;
}

/** @param {string} name */
const groupOf = (name) => Object.keys(WORDS).find((g) => Object.hasOwn(WORDS[g], name));

/**
 * describeSettingChange rewrites an audit log entry such as "set login-policy to multi" with the setting's label. It
 * returns undefined for any other entry.
 * @param {string} text
 */
export function describeSettingChange(text) {
  const [, name = '', value] = text.match(/^set (\S+) to ?(.*)$/s) ?? [];
  const group = groupOf(name);
  if (!group) return undefined;
  const title = `“${WORDS[group][name]?.[0]}”`;
  if (!value) return `cleared ${title}`;
  if (FREE_TEXT.includes(name)) return `set ${title} to ${abbreviateKeys(value)}`;
  const amount = IN_BYTES.includes(name) && /^\d+$/.test(value) ? size(Number(value)) : inWords(value);
  return `set ${title} to ${CHOICES[`${name}=${value}`] ?? amount}`;
}

/**
 * abbreviateKeys shortens post-quantum keys, which have 1,959 characters, in the same way as the commands.
 * @param {string} text
 */
const abbreviateKeys = (text) => text.replace(/(age1pq1\w{16})\w{100,}(\w{8})/g, '$1…$2');

/**
 * @param {Received.Setting} setting
 * @param {boolean} unlimited whether send-rate is 0
 */
function describe({ name, value, allowed, meaning }, unlimited) {
  const group = groupOf(name) ?? 'Other';
  const [title, text] = WORDS[group][name] ?? [name, meaning];
  const range = allowed
    .match(/^(\d+) to (\d+)$/)
    ?.slice(1)
    .map((digits) => (IN_BYTES.includes(name) ? size(Number(digits)) : grouped(digits)))
    .join(' to ');
  const hasUnits = /\d[a-z]+ to \d/i.test(allowed);
  // Show a size with units only if it round-trips exactly, so that saving it unchanged keeps its value.
  const isRound = IN_BYTES.includes(name) && bytesIn(size(Number(value))) === value;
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
    fixed: /(; fixed|only operators set it|operators only)$/.test(meaning),
    shown:
      CHOICES[`${name}=${value}`] ??
      (IN_BYTES.includes(name)
        ? size(Number(value))
        : range
          ? grouped(value)
          : abbreviateKeys(written).replace(/^off$/, group === 'Files' ? 'No limit' : 'Off') || 'Not set'),
  };
}

/** @typedef {ReturnType<typeof describe>} Setting */

/**
 * settingsSection shows one group of settings at a time, or the matches of the filter from all groups.
 * @returns {Section}
 */
export function settingsSection() {
  /** @type {Setting[]} */
  let all = [];
  let [chosen] = Object.keys(WORDS);
  const status = el('p.hint', { role: 'status' });
  const retention = el(
    'p',
    'To choose how long messages are kept, open ',
    el('a', { href: '#/admin/retention' }, 'Retention'),
    '.',
  );
  const filter = field('Filter settings', 'find', { type: 'search', required: false, maxLength: 64, oninput: draw });
  const [input] = textFields(filter);
  const groups = Object.entries(WORDS).map(([name, words]) => {
    const list = el('ul.entries');
    const tab = button(name, () => choose(name), '.quiet');
    return { name, order: Object.keys(words), list, tab, element: el('div', { hidden: true }, el('h3', name), list) };
  });
  /** @param {string} name */
  function choose(name) {
    chosen = name;
    input.value = '';
    draw();
  }
  function draw() {
    const words = fold(input.value).match(/\S+/g);
    const found = all.filter((s) =>
      words
        ? words.every((word) => fold(`${s.title} ${s.text} ${s.name} ${s.group}`).includes(word))
        : s.group === chosen,
    );
    for (const { name, order, list, tab, element } of groups) {
      const own = found.filter((s) => s.group === name).sort((a, b) => order.indexOf(a.name) - order.indexOf(b.name));
      element.hidden = own.length === 0;
      tab.hidden = all.length > 0 && !all.some((s) => s.group === name);
      tab.ariaCurrent = !words && name === chosen ? 'true' : null;
      showRows(list, own, renderSetting);
    }
    const matches = found.length > 0 ? count(found.length, 'matching setting') : 'No matching settings.';
    retention.hidden = !words?.every((word) => RETENTION_WORDS.includes(word));
    setText(status, words ? matches : 'Changes take effect immediately on all servers.');
  }
  async function update() {
    const { settings } = (await askNow({ listSettings: {} })).settings;
    const unlimited = settings.some((s) => s.name === 'send-rate' && s.value === '0');
    all = settings.map((s) => describe(s, unlimited));
    draw();
  }
  draw();
  const tabs = el(
    'nav',
    { ariaLabel: 'Groups of settings' },
    groups.map((g) => g.tab),
  );
  return {
    content: el(
      'div.settings',
      filter,
      tabs,
      el(
        'div',
        groups.map((g) => g.element),
        status,
        retention,
      ),
    ),
    update,
  };
}

/** @param {Setting} s */
const renderSetting = (s) =>
  row(`setting-${s.name}`, () => showSetting(s), { title: s.title, text: s.text, after: el('bdi.value', s.shown) });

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
  const hint = el('p.hint', 'In commands and error messages, this setting is called ', el('code', s.name), '.');
  if (s.fixed) return dialog(s.title, text, el('p', el('b', s.shown)), hint);
  return formDialog(s.title, [text, renderField(s), hint], 'Save', async (values) => {
    const value = asValue(s, values.value.trim());
    await runNow({ set: { name: s.name, value } }).catch((error) => {
      if (error.code === 'E_NO_PROVIDER') throw new Error('An operator must run parleyd sso set first.');
      if (error.code === 'E_LINK_NEEDED')
        throw new Error('Link your own account first, in Settings > Sign-in methods.');
      if (error.code === 'E_BAD_SETTING' && s.name === 'call-url')
        throw new Error('Enter a URL like https://meet.example.com/{id}, using only letters, digits and -._/?#&=%+');
      const wanted = s.range
        ? `The value must be ${IN_BYTES.includes(s.name) ? 'a size' : 'a whole number'} from ${s.range}`
        : `Allowed: ${s.allowed}`;
      throw error.code === 'E_BAD_SETTING'
        ? Object.assign(new Error(`Nothing was changed. ${wanted}.`), { field: 'value' })
        : error;
    });
    toast(`“${s.title}” saved.`);
    refreshPolicy();
  });
}
