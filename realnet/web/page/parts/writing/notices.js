// Adds the notices above each composer's field.

import { on } from '../../lib/state.js';
import { panes } from '../../chat/routes.js';
import './mention_check.js';
import { MentionHint } from './mention_hint.js';
import { UnsentTexts } from './unsent_texts.js';

function addNotices() {
  for (const composer of [panes.composer, panes.thread?.composer, panes.threads?.composer]) {
    if (!composer || composer.notices.length > 0) continue;
    const notices = [new MentionHint(), new UnsentTexts(composer)];
    composer.notices = notices;
    composer.element.querySelector('.guests')?.before(...notices.map(({ element }) => element));
    if (composer.conversation.name) composer.load();
  }
}

on('opened', addNotices);
addNotices();
