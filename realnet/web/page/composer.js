// Writing: the text field, replies and edits, and the texts that are not sent yet.

import { ask } from './connection.js';
import { $, button, el, fill, reconcile, speak, toast } from './dom.js';
import { explain } from './refusals.js';
import { changeRoom } from './rooms.js';
import { aboutMessage, cancel, discard, post, resend, textsIn } from './sender.js';
import { isRoom, on, state, store, stored } from './state.js';
import { utf8 } from './text.js';
import { isWritable, lastEditable, showLatest } from './timeline.js';

const QUIET_MS = 400; // most texts are sent by then, and are never shown as pending

const input = $('text');
let context = null; // {kind, message}: what is being replied to, or edited
let pendingTimer = 0;
let completed = ''; // the text at the last Tab: a second Tab leaves the field

const draftKey = () => `draft ${state.open.name}`;

function setText(text) {
  input.value = text;
  edited();
}

function edited() {
  input.style.height = '';
  if (input.value && input.scrollHeight) input.style.height = `${input.scrollHeight}px`;
  if (context?.kind !== 'edit') store(draftKey(), input.value);
}

// compose begins a reply or an edit. Without arguments it goes back to the draft.
export function compose(kind, message) {
  context = kind && { kind, message };
  setText(kind === 'edit' ? message.body : stored(draftKey()));
  fill($('send'), kind === 'edit' ? 'Save' : 'Send');
  fill($('context'), kind && [
    el('p.quote', el('b', kind === 'edit' ? 'Editing' : `Replying to ${message.name}`), ' ', el('bdi', message.body.slice(0, 200))),
    button('Cancel', () => compose(), '.quiet'),
  ]);
  if (kind || !matchMedia('(pointer: coarse)').matches) input.focus();
}

async function submit() {
  const body = input.value.trimEnd();
  const c = state.open;
  const { maxBody } = state.hello.policy;
  const bytes = utf8(body).length;
  if (!body) return;
  if (bytes > maxBody) return toast(`This text has ${bytes.toLocaleString()} bytes. A message can have ${maxBody.toLocaleString()}.`);

  const was = context;
  const send = { to: c.name, toUid: isRoom(c) ? c.id : c.partner, body };
  const command = was?.kind === 'edit'
    ? { edit: { in: { id: c.id }, seq: was.message.seq, body } }
    : { send: { ...send, replyTo: was?.message.seq } };
  setText('');
  compose();
  if (command.send) showLatest();
  try {
    await post(command, body, c.name, was && aboutMessage(was.message, { send }));
  } catch (error) {
    compose(was?.kind, was?.message);
    setText(body);
    throw error;
  }
}

const nameBegun = () => input.value !== completed && input.value.slice(0, input.selectionStart).match(/(?:^|\s)@([\w.-]{1,32})$/)?.[1];

async function completeName(prefix) {
  const end = input.selectionStart;
  const text = completed = input.value;
  const { names } = (await ask({ list: { prefix, limit: 8 } })).page;
  if (input.value !== text) return;
  if (names.length !== 1) return toast(names.join(', ') || 'No name begins like that.');
  input.setRangeText(`${names[0]} `, end - prefix.length, end, 'end');
  edited();
}

function renderPending(box) {
  const texts = textsIn(box);
  const shown = texts.filter((line) => line.code || !state.online || Math.abs(Date.now() - line.added) >= QUIET_MS);
  const why = state.online && box.waiting ? explain(box.waiting) : '';
  reconcile($('pending'), shown, (line) => [line.id, line.code || why, line.givenUp].join(), (line) => renderLine(line, why));
  clearTimeout(pendingTimer);
  if (shown.length < texts.length) pendingTimer = setTimeout(renderPending, QUIET_MS, box);
}

function renderLine(line, why) {
  const text = el('p', { dir: 'auto' }, line.text);
  if (!line.code) {
    const status = line.givenUp ? 'Cancelling…' : `Pending: will be sent to ${line.to} once. ${why}`;
    return el('li', el('div', text, el('small', status)), !line.givenUp && button('Cancel', () => cancel(line.id), '.quiet'));
  }
  const status = `${line.code === 'E_UNKNOWN' ? 'No answer for' : 'Not sent to'} ${line.to}. ${explain(line.code)}`;
  speak(status);
  return el('li.failed', el('div', text, el('small', status)),
    button('Send again', () => resend(line.id)), button('Discard', () => discard(line.id), '.quiet'));
}

function whyReadOnly(c) {
  if (isWritable(c)) return [];
  if (!isRoom(c)) return ['This account was deleted.'];
  if (c.gone) return ['You are no longer in this room.'];
  return c.archived ? ['This room is archived.'] : [`You are reading ${c.name} without being a member.`, 'Join'];
}

on('compose', compose);
on('outbox', renderPending);

on('changed', () => {
  $('composer').hidden = !isWritable(state.open);
  input.placeholder = `Message ${state.open.name}`;
  reconcile($('readonly'), whyReadOnly(state.open), String,
    (text) => (text === 'Join' ? button(text, () => changeRoom('JOIN', state.open), '.primary') : el('p', text)));
});

input.oninput = edited;

input.onkeydown = (event) => {
  if (event.isComposing) return;
  if (event.key === 'Enter' && !event.shiftKey && !matchMedia('(pointer: coarse)').matches) submit();
  else if (event.key === 'Tab' && !event.shiftKey && nameBegun()) completeName(nameBegun());
  else if (event.key === 'Escape' && context) compose();
  else if (event.key === 'ArrowUp' && !event.altKey && !input.value && lastEditable()) compose('edit', lastEditable());
  else return;
  event.preventDefault();
};

$('composer').onsubmit = (event) => {
  event.preventDefault();
  submit();
  input.focus();
};
