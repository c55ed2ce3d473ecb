// The Reports section. Administrators can see a reported message from any conversation, and either remove it or dismiss
// the report.

/** @import { Section } from './admin.js' */
import { button, confirm, el } from '../../lib/dom.js';
import { count } from '../../lib/numbers.js';
import { isRoom } from '../../lib/state.js';
import { askNow } from '../../net/connection.js';
import { aboutMessage, runNow } from '../../net/sender.js';
import { filesOf, previewIn, renderFiles, renderPreview, textOf, whyNoText } from '../../chat/attachments.js';
import { joined } from '../../chat/conversations.js';
import { erasing } from '../../chat/on_demand.js';
import { authorOf, headingOf, nameOf } from '../../chat/people.js';
import { linkToMessage } from '../../chat/places.js';
import { dayAndTime, renderText } from '../../chat/text.js';
import { setText, showRows } from './elements.js';

/**
 * A reported message and all reports about it.
 * @typedef {{m: Received.Message & {name: string}, where: string, reports: Omit<Received.Report, 'hit'>[]}} Case
 */

/** @param {Received.Report[]} reports */
function casesOf(reports) {
  /**
   * The reports grouped by the message that they are about, keyed by that message's log index.
   * @type {Map<number, Case>}
   */
  const cases = new Map();
  for (const { hit, ...report } of reports) {
    const m = hit?.message;
    if (!m) continue;
    const found = cases.get(m.index) ?? {
      m: { ...m, name: hit.author, body: m.unsent ? '' : m.body },
      where: hit.in,
      reports: [],
    };
    cases.set(m.index, found);
    found.reports.push(report);
  }
  return [...cases.values()];
}

/** @returns {Section} */
export function reportsSection() {
  const status = el('p.hint', { role: 'status' });
  const list = el('ul.reports');
  const more = Object.assign(
    button('More', () => update(wanted + 1)),
    { hidden: true },
  );
  let wanted = 1; // the number of pages to show

  async function update(pages = wanted) {
    wanted = pages;
    /** @type {Received.Report[]} */
    const all = [];
    let [next, open] = [0, 0];
    for (let i = 0; i === 0 || (next && i < pages); i++) {
      const { reports } = await askNow({ listReports: { after: next } });
      all.push(...reports.reports);
      ({ next, open } = reports);
    }
    showRows(list, casesOf(all), renderCase);
    setText(
      status,
      open
        ? `${count(open, 'open report')}, oldest first.`
        : 'No open reports. Anyone can report a message from its menu.',
    );
    more.hidden = !next;
    (await erasing()).showOpenReports(open);
  }
  return { content: [status, list, more], update };
}

/** @param {Case} found */
function renderCase({ m, where, reports }) {
  const id = `report-${m.index}`;
  const place = isRoom({ name: where })
    ? ['in ', headingOf({ name: where })]
    : [
        'in the conversation between ',
        where
          .replace(/:\d+$/, '')
          .split(',')
          .map((name, i) => [i > 0 && ', ', nameOf(name)]),
      ];
  const dismiss = () =>
    confirm(
      'Dismiss this report?',
      `${m.body ? 'The message will be kept. ' : ''}All reports about it will be closed without notifying anyone${reports.some((r) => r.reportedText) ? ', and the reported text will be erased' : ''}.`,
      'Dismiss',
      () => runNow({ dismissReport: { in: { id: m.conversation }, seq: m.seq } }, null, aboutMessage(m)),
      '.primary',
    );
  const files = filesOf(m);
  return el(
    'li',
    el(
      'p',
      el('b', authorOf(m.name, m.program)),
      ' ',
      el('small', place, m.date > 0 && ` · ${dayAndTime(m.date)}`, m.body && m.edited > 0 && ' · edited'),
    ),
    el(
      'div.said',
      m.body ? textOf(m) && renderText(textOf(m)) : el('p.notice', whyNoText(m)),
      previewIn(m) && renderPreview(m),
      files.length && renderFiles({ ...m, files }, id),
    ),
    el(
      'ul.reasons',
      reports.map(({ id: position, by, date, reason, reportedText }) =>
        el(
          'li',
          'Reported by ',
          nameOf(by),
          reason && [': ', el('bdi', reason)],
          ' ',
          el('small', dayAndTime(date)),
          reportedText
            ? [
                el('p', el('b', `${m.body ? 'Edited' : 'Deleted'} after this report. The reported text was:`)),
                el('div.said', renderText(reportedText)),
              ]
            : m.body && m.edited > position && el('p', el('b', 'Edited after this report.')),
        ),
      ),
    ),
    el(
      'div.buttons',
      m.body &&
        Object.assign(
          button('Remove', async () => (await erasing()).remove(m)),
          { id: `${id}-remove` },
        ),
      Object.assign(button('Dismiss', dismiss), { id: `${id}-dismiss` }),
      joined().some((c) => c.id === m.conversation && c.first <= m.seq) &&
        el('a', { href: linkToMessage(m) }, 'View in conversation'),
    ),
  );
}
