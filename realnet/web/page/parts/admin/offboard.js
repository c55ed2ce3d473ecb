// Offboarding. One dialog lists everything that a departing user owns, and one command transfers or revokes it.

/** @import { Child } from '../../lib/dom.js' */
import { $, button, checkbox, closeDialog, dialog, el, field, form, offerCancel, thisDialog } from '../../lib/dom.js';
import { count } from '../../lib/numbers.js';
import { state } from '../../lib/state.js';
import { askNow } from '../../net/connection.js';
import { Refusal, addRefusals } from '../../net/refusals.js';
import { aboutMessage, runNow } from '../../net/sender.js';
import { showLater } from '../../chat/activity_lists.js';
import { loadConversations } from '../../chat/conversations.js';
import { grant } from '../../chat/namesake.js';
import { askAbout, directory, everybody, headingOf, labelOf } from '../../chat/people.js';
import { addressField, renderMembership, waysBack } from './departure.js';
import { askForDeleted } from './erasure.js';

// These must match chat.CredentialKind and chat.StopState on the server.
const [BOT, REVOKED] = [3, 2];

addRefusals({
  E_BAD_HANDOVER:
    'That account cannot take over. Choose a member or administrator who is not suspended and is not a bot.',
});

/**
 * part renders one section of the dialog, or nothing if it has no items.
 * @param {string} title
 * @param {Child[]} items
 * @param {string} text
 * @param {Child} [choice]
 */
const part = (title, items, text, choice) =>
  items.length > 0 &&
  el(
    'section.belongings',
    el('h3', title),
    el(
      'ul',
      items.map((item) => el('li', item)),
    ),
    el('p.hint', text),
    choice,
  );

/**
 * @param {Received.RoomOverview} r
 * @param {string} none the text to show if the room has no other owner
 */
const renderRoom = (r, none) => [
  headingOf(r),
  el('small', r.private && ' · private', ` · ${r.owners.length ? `owned by ${r.owners.join(', ')}` : none}`),
];

/** @param {Received.Hook} hook */
const renderHook = (hook) => [hook.name, el('small', ' in ', headingOf({ name: hook.roomName }))];

/**
 * botsAmong returns the names of the bots whose tokens are revoked.
 * @param {Received.Stop[]} stops
 */
const botsAmong = (stops) => stops.filter((s) => s.kind === BOT && s.state === REVOKED).map((s) => s.name);

/** @param {Received.LeftReminder} reminder */
const renderReminder = ({ id, room }) => [
  room ? headingOf({ name: room }) : 'A private room',
  !id && el('small', ' · not posted yet, so it stays private and cannot be taken over'),
];

/**
 * renderUnattended lists the departing user's recurring reminders, and the user groups in which they are the only
 * member. These would otherwise stop working unnoticed.
 * @param {Received.Belongings} b
 * @param {Child} [action]
 */
const renderUnattended = (b, action) => [
  part(
    'Recurring reminders',
    b.reminders.map(renderReminder),
    'These reminders stop. A room owner, or an administrator who is in the room, can take them over under Later.',
    action,
  ),
  part(
    'User groups without other members',
    b.emptiedGroups.map((name) => `@${name}`),
    'Mentioning these groups notifies nobody until you add a member.',
  ),
];

/**
 * renderHolds lists the bots' scheduled messages that offboarding pauses for review.
 * @param {Received.Belongings} b
 * @param {string} text
 */
const renderHolds = (b, text) =>
  part(
    'Bots’ scheduled messages',
    b.botItems.map(({ bot, items }) => `${bot}: ${count(items, 'message')}`),
    text,
  );

/** @param {Received.Belongings} b */
function handoverField({ uid, successor }) {
  const node = field(
    'Transfer to',
    'to',
    { value: successor || state.me.name, maxLength: 33, required: false },
    `The account name of the person who takes over.${successor ? ` ${successor} is a member of most of these rooms.` : ''}`,
  );
  const able = everybody().filter((p) => p.uid !== uid && !p.guest && !p.bot && !p.suspended);
  node.children[0].setAttribute('list', 'handover');
  return [
    node,
    el(
      'datalist',
      { id: 'handover' },
      able.map((p) => el('option', { value: p.name }, p.displayName)),
    ),
  ];
}

/**
 * renderBotHooks fetches and lists the webhooks of the bots whose tokens the user received, or may have received.
 * @param {Received.Belongings} b
 */
async function renderBotHooks(b) {
  const { tryBelongings } = await directory();
  const bots = [...b.bots, ...(b.admin ? b.otherBots : [])].filter((name) => name !== b.name);
  /** @type {Child[]} */
  const items = [];
  for (const [i, name] of bots.entries()) {
    const bot = await tryBelongings(name);
    // Stop at the first failure, so that timeouts don't add up.
    if (!bot) {
      items.push(`The webhooks of ${bots.slice(i).join(', ')} could not be listed.`);
      break;
    }
    items.push(...bot.hooks.map((hook) => [renderHook(hook), el('small', ` · owned by ${name}`)]));
  }
  return part(
    'Bots’ webhooks',
    items,
    `The bots keep these webhooks, and ${b.name} may know their URLs. They are paused when a bot’s token is revoked. In Webhooks, take over each one and replace its URL, or revoke it.`,
  );
}

/**
 * hookChoice asks what happens to the webhooks. By default their URLs stop working, because the user knows them.
 * @param {string} name the departing user's name
 */
function hookChoice(name) {
  /** @type {(label: string, value: string, checked?: boolean) => Child} */
  const option = (label, value, checked = false) => checkbox(label, 'hooks', { type: 'radio', value, checked });
  return el(
    'div.choices',
    { role: 'radiogroup', ariaLabel: 'What happens to the webhooks' },
    option('Pause and transfer them. The new owner is notified and can get new URLs', 'pause', true),
    option('Revoke them', 'end'),
    option(`Transfer them and keep the URLs working. ${name} can still post with them`, 'keep'),
  );
}

/** @param {Received.Belongings} b @param {Sent.Offboard} did */
function describeHooks({ name }, { endHooks, keepHooks, to }) {
  if (endHooks) return 'These were revoked. A room’s owners can create new ones in its Details.';
  if (keepHooks)
    return `${to} now owns these webhooks. ${name} may still know their URLs, which ${to} can replace in each room’s Details.`;
  return `These are paused. ${to} now owns them, was notified, and can get new URLs under Webhooks in each room’s Details.`;
}

/** @param {Received.Belongings} b @param {Child} botHooks */
function renderPlan(b, botHooks) {
  const links = [
    ...b.invites.map((v) => `An invite with ${count(v.uses, 'use')} left`),
    b.resetLinks && count(b.resetLinks, 'reset link'),
  ].filter(Boolean);
  return [
    el(
      'p',
      b.deleted
        ? `${b.name} has been deleted. ${b.hooks.length + b.bots.length > 0 ? 'They left the following behind:' : 'They have no known webhooks or tokens.'}`
        : `${labelOf(b.name)} ${b.suspended ? 'will stay' : 'will be'} suspended${b.admin ? ' and will lose the administrator role' : ''}. Their messages will be kept.`,
    ),
    b.rooms.length + b.hooks.length > 0 && handoverField(b),
    part(
      'Rooms',
      b.rooms.map((r) => renderRoom(r, 'no other owner')),
      'Rooms with no other owner are transferred to that person if they are already a member. Otherwise, administrators manage those rooms.',
      checkbox('Archive rooms left without an owner, which stops their webhooks', 'archiveRooms'),
    ),
    part('Webhooks', b.hooks.map(renderHook), `${b.name} may know their URLs.`, hookChoice(b.name)),
    part(
      'Bots',
      [...new Set([...b.bots, ...botsAmong(b.atRisk)])],
      `${b.name} received these bots’ tokens, so the tokens will be revoked. Each bot stops until it gets a new token. Its scheduled messages will be held for review.`,
      checkbox('Keep the tokens instead', 'keepTokens'),
    ),
    renderHolds(b, 'These will be held for review, unless you keep the tokens.'),
    part('Other bots', b.otherBots, 'There is no record of who received these bots’ tokens, so they will be kept.'),
    botHooks,
    renderUnattended(b),
    part('Invites', links, 'These will be revoked.'),
    part(
      'Devices',
      b.devices.map((d) => el('bdi', d.label || 'Unnamed device')),
      'These will be signed out.',
    ),
    b.more && el('p.hint', 'Not everything is listed here. Unlisted items are handled the same way.'),
  ];
}

function openLater() {
  closeDialog();
  showLater();
}

/**
 * showDone shows the result of the offboarding and the remaining manual steps.
 * @param {Received.Belongings} b what the user owned before the offboarding
 * @param {Sent.Offboard} did
 * @param {import('../directory/stopped.js').Stopped} stopped
 */
async function showDone(b, did, stopped) {
  const { refreshStopped, renderPaused, stepsElsewhere, tryBelongings } = await directory();
  // An administrator who takes over the webhooks can restore them right here.
  const takesOver = did.to === state.me.name && !did.endHooks && !did.keepHooks;
  const isHeld = (/** @type {{id: number}} */ { id }) => b.hooks.some((hook) => hook.id === id);
  const isStranded = (/** @type {{id: number}} */ { id }) => stopped.stops.some((s) => s.id === id && s.needsMember);
  const hooks = stopped.hooks.filter((hook) => !isHeld(hook) || (takesOver && !isStranded(hook)));
  const showAgain = async (/** @type {string | undefined} */ bot) =>
    showDone(b, did, await refreshStopped(stopped, bot));
  const after = await tryBelongings(b.name);
  // Fetch the bots' webhooks again, because the bots' tokens could still create more while the confirmation dialog was
  // open.
  const botHooks = await renderBotHooks(b);
  dialog(
    `${b.name} was offboarded`,
    !b.deleted && el('p', 'The account is suspended and signed out on all devices.'),
    stepsElsewhere(b, true).map((step) => el('p.caution', step)),
    part(
      'Rooms',
      (after?.rooms ?? []).map((r) => renderRoom(r, 'no owner')),
      after?.rooms.some((r) => r.owners.length === 0)
        ? 'You can assign the missing owners under Rooms.'
        : 'These have other owners.',
    ),
    !takesOver && part('Webhooks', b.hooks.filter((hook) => !isStranded(hook)).map(renderHook), describeHooks(b, did)),
    part(
      'Webhooks that need a member',
      stopped.hooks.filter((hook) => isHeld(hook) && isStranded(hook)).map(renderHook),
      `These are paused, and ${did.to} cannot get new URLs, because only a member of a private room can. An owner of the room can take them over in its Details. If it has no owner, first appoint one of its members under Rooms.`,
    ),
    hooks.length + stopped.bots.length > 0 && el('section.belongings', renderPaused({ ...stopped, hooks }, showAgain)),
    stopped.invites,
    part(
      'Bots',
      did.keepTokens ? b.bots : botsAmong(stopped.stops),
      `${did.keepTokens ? `${b.name} can still use them` : 'These bots are stopped'}. Give each a new token under Accounts.`,
    ),
    !did.keepTokens &&
      renderHolds(b, 'These are held for review. Whoever signs in with the bot’s new token can resume them.'),
    botHooks,
    part(
      'Rooms owned only by these bots',
      b.rooms
        .filter((r) => r.owners.length > 0 && r.owners.every((name) => b.bots.includes(name)))
        .map((r) => renderRoom(r, '')),
      'To transfer these rooms to a person, offboard the bots too.',
    ),
    renderUnattended(b, b.reminders.some((r) => r.id) && button('Open Later', openLater)),
    // The user may already have been offboarded by an earlier attempt whose response was lost.
    b.suspended &&
      !b.admin &&
      b.hooks.length === 0 &&
      el(
        'p.hint',
        `If ${b.name} was offboarded before, bots may still need new tokens, and webhooks may need new URLs. See Accounts and Webhooks.`,
      ),
    el('div.buttons', button('Done', closeDialog, '.primary')),
  );
}

/**
 * @param {string} name
 * @param {number} [uid] the account's ID, or undefined for a deleted account
 */
export async function offboard(name, uid) {
  const isShown = thisDialog();
  const reply = await askNow({ listBelongings: { name } });
  const b = reply.belongings;
  if (uid && b.uid !== uid) throw new Refusal('E_RECREATED');
  if (!uid && !b.deleted)
    throw new Error(
      `An account named ${b.name} exists. To offboard it, choose it from the list. For the deleted account, check Webhooks and the bots’ accounts.`,
    );
  const [botHooks, back] = await Promise.all([renderBotHooks(b), waysBack(b)]);
  if (!isShown()) return;
  dialog(
    `Offboard ${name}?`,
    form(
      [...renderPlan(b, botHooks), back.node, addressField(b)],
      'Offboard',
      (values) => {
        const to = (values.to ?? '').normalize('NFKC').trim().replace(/^@/, '');
        const command = {
          name,
          uid: b.uid,
          to,
          endHooks: values.hooks === 'end',
          ...(values.hooks === 'keep' && { keepHooks: true }),
          keepTokens: 'keepTokens' in values,
          archiveRooms: 'archiveRooms' in values,
          ...(values.refuse ? { refuse: values.refuse } : {}),
        };
        if (b.hooks.length > 0 && !to && !command.endHooks)
          throw Object.assign(new Error('Choose who takes over the webhooks, or revoke them.'), { field: 'to' });
        const give = async () => {
          const done = await runNow({ offboard: command }, null, aboutMessage(reply));
          await back.close();
          // Refresh the user's profile and the conversation list. A failure is ignored, because the next refresh
          // updates them.
          Promise.all([askAbout([name]), loadConversations()]).catch(() => {});
          await showDone(b, command, await (await directory()).findStopped(b.name, done));
        };
        return to ? grant(to, 'Offboard', give) : give();
      },
      '.danger',
    ),
  );
  if (b.rooms.length + b.hooks.length > 0)
    $('handover').after(renderMembership(name, $('dialog').querySelector('[name=to]')));
  offerCancel();
  // Focus the title, so that a stray key press can't confirm the offboarding.
  $('dialog-title').focus();
}

export const offboardDeleted = () =>
  askForDeleted(
    'Offboard',
    'A deleted account’s webhooks are paused until someone takes them over. Offboarding transfers or revokes them all at once.',
    offboard,
  );
