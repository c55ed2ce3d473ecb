// The Cluster section, which shows the status of servers, files, backups and certificates from the same data as parleyd
// status --json. It works without a quorum.

/** @import { Section } from './admin.js' */
import { el } from '../../lib/dom.js';
import { count } from '../../lib/numbers.js';
import { LEVEL, request } from '../../net/connection.js';
import { Refusal } from '../../net/refusals.js';
import { dateAndTime } from '../../chat/text.js';
import { describeFiles } from './files.js';
import { duration, showRows, tag } from './elements.js';

/**
 * A server's backup status. age_ms is -1 if there is no successful backup.
 * @typedef {{every_ms: number, age_ms: number, error?: string, notes?: string[]}} Backups
 */

/** @typedef {{name: string, type: string, value: string, state: string}} DNSRecord */

/**
 * @typedef {object} Certificate
 * @property {string} name
 * @property {string[] | null} [servers]
 * @property {number} [not_after_ms] the expiry time, or 0 if there is no certificate yet
 * @property {number} [renew_at_ms] the renewal time, or 0 if the certificate is loaded from a file and renewed
 *   externally
 * @property {boolean} [ordering]
 * @property {string} [error] the error from the last ACME order
 * @property {number} [retry_in_ms]
 */

/**
 * @typedef {object} Server
 * @property {string} id
 * @property {string} address
 * @property {string} role
 * @property {string} state
 * @property {number} applied
 * @property {number} behind
 * @property {string} space
 * @property {boolean} [slow_disk]
 * @property {number} free_bytes
 * @property {Backups} [backups]
 * @property {string[]} [leftover_backups]
 * @property {import('./files.js').Copies} [files]
 */

/**
 * @typedef {{
 *   name: string,
 *   subscriptions: number,
 *   accepted: number,
 *   gone: number,
 *   failed: number,
 *   failing_for_ms?: number,
 *   failure?: string,
 * }} PushService
 */
/**
 * @typedef {{
 *   server: string,
 *   off: boolean,
 *   unconfirmed: boolean,
 *   subscriptions: number,
 *   waiting: number,
 *   services?: PushService[] | null,
 * }} WebPush
 */

/** @typedef {{cause: string, text: string, next?: string, in_problems?: boolean}} Finding */

/** @typedef {{loses: string, text: string, next?: string}} MachineLoss */

/**
 * @typedef {object} Cluster
 * @property {string[]} problems
 * @property {{state: string, summary: string, findings: Finding[]}} [verdict]
 * @property {MachineLoss} [machine_loss] missing while the cluster accepts no messages
 * @property {number} [up]
 * @property {number} [size]
 * @property {string} [leader]
 * @property {number} [feature_level]
 * @property {string[] | null} [older]
 * @property {Server[]} [members]
 * @property {import('./files.js').Files} [files]
 * @property {WebPush} [web_push]
 * @property {Certificate[]} [certificates]
 * @property {{records?: DNSRecord[] | null}} [domain]
 */

/**
 * A status row for one server, certificate or similar. bad is a short label for its problem, if it has one.
 * @typedef {{title: string, lines: (string | false | undefined)[], bad?: string | false}} Fact
 */

/** @returns {Section} */
export function clusterSection() {
  const summary = el('div', { role: 'status' }, el('p.hint', 'Loading…'));
  const [servers, backups, certificates] = [el('tbody'), el('ul.entries'), el('ul.entries')];
  const columns = ['Server', 'State', 'Changes', 'Behind', 'Free disk'].map((name) => el('th', { scope: 'col' }, name));
  const files = el('ul.entries');
  const filesGroup = el('div.group', el('h3', 'Files'), files);
  const pushes = el('ul.entries');
  const pushesGroup = el('div.group', el('h3', 'Push notifications'), pushes);
  const details = el(
    'div.parts',
    { hidden: true },
    el('div.group', el('h3', 'Servers'), el('table', el('thead', el('tr', columns)), servers)),
    filesGroup,
    pushesGroup,
    el('div.group', el('h3', 'Backups'), backups),
    el('div.group', el('h3', 'Certificates'), certificates),
  );

  async function update() {
    /** @type {Cluster | Received.Reply} */
    const view = await request('GET', '/api/cluster').catch((/** @type {Error} */ error) => ({
      problems: [error.message],
    }));
    if ('code' in view) throw new Refusal(view.code, view);
    const { members = [] } = view;
    details.hidden = members.length === 0;
    showRows(summary, [describeHealth(view)], renderHealth);
    showRows(servers, members.map(describeServer), renderServer);
    filesGroup.hidden = !view.files;
    showRows(files, view.files ? describeFiles(view.files, members) : [], renderFact);
    pushesGroup.hidden = !view.web_push;
    showRows(pushes, view.web_push ? describeWebPush(view.web_push) : [], renderFact);
    showRows(backups, describeBackups(members), renderFact);
    showRows(certificates, describeCertificates(view), renderFact);
  }
  return { content: [summary, details], update, everyMs: 2000 };
}

/**
 * riskOf returns a warning if a healthy cluster has no backup or depends on one machine, and otherwise an empty string.
 * @param {Cluster} view
 */
function riskOf({ members = [], machine_loss: loss }) {
  if (members.some((m) => m.backups && m.backups.age_ms >= 0))
    return loss?.loses === 'everything' ? 'Healthy, but all data is on one machine' : '';
  return members.length > 1
    ? 'Healthy, but there is no backup'
    : 'One server and no backup: if its disk fails, everything is lost';
}

/**
 * @param {string} text a health finding, which the server writes in lower case. A leading server name, such as n1,
 *   isn't capitalised
 */
const asSentence = (text) => `${/^n\d/.test(text) ? text : text.charAt(0).toUpperCase() + text.slice(1)}.`;

/** @param {Cluster} view */
function describeHealth(view) {
  const { verdict, up, size, leader, problems, older, members, feature_level: level = LEVEL } = view;
  const waiting = older?.length
    ? `${older.join(', ')}: running an older version, or not yet reached`
    : level < LEVEL &&
      `The cluster is at feature level ${level}. Newer features are enabled automatically, and \`parleyd status --data DIR\` says when. To enable them now, run \`parleyd upgrade --data DIR\` on one of the servers.`;
  const { state = '', summary = 'No response', findings = [] } = verdict ?? {};
  const risk = state === 'healthy' && riskOf(view);
  const causes = findings.filter((f) => !f.in_problems).map((f) => asSentence(f.text));
  const slow = findings.some((f) => f.cause === 'slow-disk') ? [] : (members ?? []).filter((m) => m.slow_disk);
  const next = findings[0]?.next;
  return {
    state,
    title: risk || summary,
    isAtRisk: Boolean(risk),
    text: size && `${up} of ${count(size, 'server')} up. ${leader ? `${leader} is the leader.` : ''}`,
    loss: [view.machine_loss?.text, view.machine_loss?.next].filter(Boolean).join(' '),
    lines: [
      ...causes,
      ...problems,
      ...slow.map((m) => `Some recent writes to the disk of ${m.id} took over a second.`),
      next && `Next step: ${next}.`,
      waiting,
      risk && !view.machine_loss?.next && 'See Backups below. Only automatic backups are shown here.',
    ],
  };
}

/** @param {ReturnType<typeof describeHealth>} summary */
function renderHealth({ state, title, text, loss, lines, isAtRisk }) {
  return el(
    isAtRisk ? 'div.health.at-risk' : state === 'healthy' ? 'div.health' : 'div.health.bad',
    el('b', title),
    text && el('p', text),
    loss && el('p', loss),
    el(
      'ul',
      lines.map((line) => line && el('li', withCode(line))),
    ),
  );
}

/** @param {Server} m */
function describeServer(m) {
  const { id, address, state, role } = m;
  return {
    id,
    address,
    state,
    role,
    cells: state === 'down' ? ['–', '–', '–'] : [m.applied.toLocaleString(), m.behind.toLocaleString(), freeSpace(m)],
  };
}

/** @param {ReturnType<typeof describeServer>} server */
function renderServer({ id, address, state, role, cells }) {
  return el(
    'tr',
    el('th', { scope: 'row' }, id, el('small', address)),
    el(['down', 'stalled'].includes(state) ? 'td.down' : 'td', state, role !== 'voter' && el('small', role)),
    cells.map((text) => el('td', text)),
  );
}

/** @param {Server} server */
function freeSpace({ space, free_bytes: bytes }) {
  if (space !== 'ok') return space;
  if (bytes <= 0) return '?';
  return bytes < 2 ** 30 ? `${Math.round(bytes / 2 ** 20)} MiB` : `${(bytes / 2 ** 30).toFixed(1)} GiB`;
}

/** @param {WebPush} push @returns {Fact[]} */
function describeWebPush({ server, off, unconfirmed, subscriptions, waiting, services }) {
  if (off)
    return [
      {
        title: 'Push notifications are off',
        lines: ['Only open tabs show notifications. An operator can run `parleyd set push on --data DIR`.'],
      },
    ];
  const restored =
    'The cluster was restored from a backup. If it replaces the original cluster, an operator must run `parleyd confirm-restore --data DIR`.';
  return [
    {
      title: subscriptions ? `${count(subscriptions, 'device')} subscribed` : 'No devices subscribed',
      lines: [unconfirmed && restored, waiting > 0 && `${count(waiting, 'unread message')} to be pushed.`],
      bad: unconfirmed && 'Paused',
    },
    ...(services ?? []).map(
      ({ name, subscriptions: devices, accepted, gone, failed, failing_for_ms: failingMs = 0, failure }) => ({
        title: name,
        lines: [
          `${count(devices, 'device')}. Since ${server} started: ${accepted.toLocaleString()} accepted, ${failed.toLocaleString()} failed, ${count(gone, 'subscription')} expired.`,
          failure && `${failingMs > 0 ? `Failing for ${duration(failingMs)}` : 'Last failure'}: ${failure}`,
        ],
        bad: failingMs > 0 && 'Failing',
      }),
    ),
  ];
}

/** @param {Server[]} members @returns {Fact[]} */
function describeBackups(members) {
  if (!members.some((m) => m.backups || m.leftover_backups)) {
    const title = members.some((m) => m.state === 'down')
      ? 'Automatic backups are off on all running servers'
      : 'Automatic backups are off';
    return [{ title, lines: ['To turn them on, set “Time between backups” in Settings.'] }];
  }
  return members.map(({ id, state, backups: b, leftover_backups: leftovers = [] }) => {
    if (!b)
      return {
        title: id,
        lines: [state === 'down' ? 'Unknown while the server is down.' : 'Automatic backups are off.', ...leftovers],
      };
    const last = b.age_ms < 0 ? 'No successful backup yet.' : `The latest backup is ${duration(b.age_ms)} old.`;
    const bad = b.error ? 'Failing' : b.age_ms > 2 * b.every_ms && 'Overdue';
    return {
      title: id,
      lines: [
        `${last} Backups run every ${duration(b.every_ms).replace(/^1 /, '')}.`,
        b.error,
        ...(b.notes ?? []),
        ...leftovers,
      ],
      bad,
    };
  });
}

/** @param {Cluster} view @returns {Fact[]} */
function describeCertificates({ certificates = [], domain }) {
  const records = (domain?.records ?? [])
    .filter((r) => r.state === 'missing' || r.state === 'wrong')
    .map(describeRecord);
  if (certificates.length > 0 || domain) return [...certificates.map(describeCertificate), ...records];
  const lines = [
    'No certificate is needed behind a proxy or for local use. For automatic HTTPS, run `parleyd domain set NAME --data DIR`.',
  ];
  return [{ title: 'No certificates', lines }];
}

/** @param {Certificate} certificate @returns {Fact} */
function describeCertificate({
  name,
  servers,
  not_after_ms: end,
  renew_at_ms: renewal,
  ordering,
  error,
  retry_in_ms: retryMs,
}) {
  const ended = Boolean(end) && Number(end) < Date.now();
  const life = end ? `${ended ? 'Expired on' : 'Valid until'} ${dateAndTime(end)}.` : 'No certificate yet.';
  const plan = renewal
    ? `Automatic renewal starts on ${dateAndTime(renewal)}.`
    : 'This certificate is loaded from a file and is not renewed automatically.';
  const failure =
    error && `The last request failed: ${error}${retryMs ? ` · next attempt in ${duration(retryMs)}` : ''}`;
  return {
    title: name,
    lines: [
      `${life} ${ordering ? 'Requesting a certificate…' : end ? plan : ''}`,
      Boolean(servers?.length) && `For ${servers?.join(', ')}.`,
      failure,
    ],
    bad: (ended && 'Expired') || (error && 'Failing'),
  };
}

/** @param {DNSRecord} record @returns {Fact} */
function describeRecord({ name, type, value, state }) {
  const missing = state === 'missing';
  return {
    title: `DNS record for ${name}`,
    lines: [`${missing ? 'Create' : 'Delete'} the ${type} record that points to ${value}.`],
    bad: missing ? 'Missing' : 'Wrong',
  };
}

/**
 * withCode renders the text between backticks as code.
 * @param {string} text
 */
const withCode = (text) => text.split('`').map((part, i) => (i % 2 ? el('code', part) : part));

/** @param {Fact} fact */
function renderFact({ title, lines, bad }) {
  return el(
    'li',
    el(
      'span.words',
      el('b', title),
      lines.map((line) => line && el('small', withCode(line))),
    ),
    bad && tag(bad, true),
  );
}
