// Renders system notices, such as "Ada added Ben and Carla". Servers post one notice per person, with the account name.
// A run of them is shown in the row of the last one. The other rows remain as empty elements, because scrolling, links
// and read marks need an element for every message.

/** @import { Row } from './row.js' */
import { directed } from '../lib/direction.js';
import { el, fill } from '../lib/dom.js';
import { count } from '../lib/numbers.js';
import { inPlainWords } from './attachments.js';
import { avatarOf, hasAccount, nameOf, showPerson } from './people.js';
import { renderLine } from './text.js';

const MEMBERSHIP = /^(added|removed) ([\w.-]+)$/;
const LEFT = 'left the room';
// Notices that were stored before feature level 13, as in core/chat/level_notice_text.go.
const REWORDED = new Map([
  ['let only owners begin messages', 'allowed only owners to post'],
  ['let all members begin messages', 'allowed all members to post'],
  ["let all members read the room's history", "shared the room's history with all members"],
  ['let members read the room only from their joining on', 'limited members to the messages sent since they joined'],
]);
const MAX_NAMES = 6; // a longer list ends with a button that shows the rest

/**
 * runOf returns what consecutive rows must have in common to be merged, or nothing if a row can't be merged.
 * @param {Row} row
 */
function runOf({ notice, body, name, reactions, replies, pinnedBy }) {
  if (!notice || reactions.length > 0 || replies || pinnedBy) return '';
  return body === LEFT ? LEFT : MEMBERSHIP.test(body) && `${name} ${body.split(' ')[0]}`;
}

/**
 * mergeNotices sets the people and isMerged fields of membership notices. A divider ends a run.
 * @param {Row[]} rows
 */
export function mergeNotices(rows) {
  /** @type {Set<string>} */
  let people = new Set();
  rows.forEach((row, i) => {
    const [run, next] = [runOf(row), rows.at(i + 1)];
    if (!run) return;
    people.add(row.body.match(MEMBERSHIP)?.[2] ?? row.name);
    row.isMerged = Boolean(next && runOf(next) === run && !next.newDay && !next.isNew);
    if (row.isMerged) return;
    row.people = [...people];
    people = new Set();
  });
}

/**
 * renderPerson renders a display name that opens the profile, which shows the account name.
 * @param {string} name
 */
const renderPerson = (name) =>
  hasAccount(name)
    ? el('button.author.roving', { title: `@${name}`, onclick: () => showPerson(name) }, nameOf(name))
    : nameOf(name);

/** @param {string[]} names */
function renderPeople(names) {
  const node = el('span');
  /** @param {HTMLElement[]} items */
  const show = (items) =>
    fill(
      node,
      items.map((item, i) => [i > 0 && (i < items.length - 1 ? ', ' : ' and '), item]),
    );
  if (names.length <= MAX_NAMES) return show(names.map(renderPerson));
  const first = names.slice(0, MAX_NAMES - 1).map(renderPerson);
  function onclick() {
    show(names.map(renderPerson)).querySelectorAll('button')[first.length]?.focus();
  }
  return show([...first, el('button.link.roving', { onclick }, count(names.length - first.length, 'other'))]);
}

/**
 * withCommands renders the commands that a notice suggests, which are in backticks, as code.
 * @param {string} body
 */
const withCommands = (body) => body.split(/`(parley [^`]+)`/).map((text, i) => (i % 2 ? el('code', text) : text));

/** @param {Row} row */
export function renderNotice({ body, name, author, people }) {
  const [, verb, person] = body.match(MEMBERSHIP) ?? [];
  const [, words, topic] = body.match(/^(set the topic: )(.*)$/s) ?? [];
  const face = avatarOf(name);
  if (body === LEFT && people.length > 1) return [face, el('span', renderPeople(people), ` ${LEFT}`)];
  const subject = [face, author ? renderPerson(name) : el('b', nameOf(name)), ' '];
  if (verb) return [subject, `${verb} `, renderPeople(people.length > 0 ? people : [person])];
  if (topic) return [subject, words, directed(el('bdi', renderLine(topic)))];
  // A webhook posts the notices about its scheduled messages in its room.
  return [subject, el('bdi', withCommands(REWORDED.get(body) ?? inPlainWords(body)))];
}
