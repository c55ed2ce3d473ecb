// What the user has entered in bots' forms. The servers never store that, so the tab keeps it in sessionStorage until
// the bot has accepted the form or the user has discarded it.

/** @import { Item } from './items.js' */
import { remember, remembered } from '../../lib/state.js';

const MAX_TRIGGERS = 20;

/** @typedef {{label: string, value: string[], text: string}} Answer text is the value as the user saw it */
/**
 * The answers to one form, by field key. item is the form without its fields, for use after the form has gone.
 * @typedef {{item: Item, answers: Record<string, Answer>}} Draft
 */

/**
 * triggers are the interactions whose forms open automatically in this tab.
 * @type {{triggers: number[], drafts: Draft[]}}
 */
const kept = { triggers: [], drafts: [], ...JSON.parse(remembered('forms') || '{}') };

function save() {
  try {
    remember('forms', JSON.stringify(kept));
  } catch {
    // A full storage must not make a click seem to have failed. The answers then last until a reload.
  }
}

/**
 * isSameItem also compares dates, because IDs are reused after a restore.
 * @param {Item} a
 * @param {Item} [b]
 */
export const isSameItem = (a, b) => a.id === b?.id && a.date === b.date;

/** @param {Item} item */
export const isWanted = (item) => kept.triggers.includes(item.trigger);

/** @param {number} trigger @param {boolean} wanted */
export function setWanted(trigger, wanted) {
  kept.triggers = [...kept.triggers.filter((t) => t !== trigger), ...(wanted ? [trigger] : [])].slice(-MAX_TRIGGERS);
  save();
}

export const answeredForms = () => kept.drafts.map(({ item }) => item);

/** @param {Item} item */
export const answersTo = (item) => kept.drafts.find((draft) => isSameItem(draft.item, item))?.answers ?? {};

/** @param {Item} item @param {string} key @param {Answer} answer */
export function keepAnswer(item, key, answer) {
  const answers = { ...answersTo(item), [key]: answer };
  const form = item.form && { ...item.form, submit: '', fields: [] };
  kept.drafts = [...kept.drafts.filter((draft) => !isSameItem(draft.item, item)), { item: { ...item, form }, answers }];
  save();
}

/** @param {(item: Item) => boolean} matches */
export function dropAnswers(matches) {
  kept.drafts = kept.drafts.filter(({ item }) => !matches(item));
  save();
}
