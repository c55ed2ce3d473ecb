// Converts search input into a query.

import { utf8 } from '../../lib/bytes.js';
import { askNow, request } from '../../net/connection.js';
import { explain } from '../../net/refusals.js';
import { joined } from '../../chat/conversations.js';
import { everybody, personOf } from '../../chat/people.js';
import { listed } from '../../chat/text.js';
import { directoryOf, typedNames, withAccount } from '../../chat/typed_names.js';

// This pattern detects filters, so that most searches need no request to parse them. realnet/internal/searchtext has the
// exact rules.
const FILTER = /(from|in|before|after|(^|\s)[-−－]?(on|during|has|is|hasmy|to|with|creator|type))[:：]/i;

const AUTHOR_WITHOUT_SIGN = /(?<=(?:^|\s)[-−－]?from[:：])(?=\p{L})/giu;
const MAX_ALIAS_BYTES = 1024;

/** @param {Sent.Search} query */
const excludes = ({ words = '' }) => /(^|\s)[-−－][^\s>-]/.test(words.replace(/"[^"]*"/g, '""'));

/**
 * displayNamesIn returns the typed display names in a text. It skips anything shaped like an account name, which may be
 * a deleted account's.
 * @param {string} text
 */
const displayNamesIn = (text) => typedNames(text, everybody()).filter(({ typed }) => !/^@[\w.-]+$/.test(typed));

/** withAccounts turns from:Nora Quist and @Nora Quist into from:@nq and @nq. @param {string} text */
function withAccounts(text) {
  const signed = text.replace(AUTHOR_WITHOUT_SIGN, (_, at) => {
    const [name] = typedNames(`@${text.slice(at)}`, everybody());
    return name?.start === 0 && name.account && name.typed.includes(' ') ? '@' : '';
  });
  return displayNamesIn(signed).reduceRight(withAccount, signed);
}

/**
 * aliasesOf returns account name aliases for the display names in a query. A mention is displayed with the display name
 * but stored with the account name, so a search wouldn't otherwise find it.
 */
function aliasesOf(words = '') {
  const called = directoryOf(everybody());
  return words
    .split(/["“”„«»＂]/)
    .flatMap((part, i) => (i % 2 ? part : part.split(/\s/)))
    .map((part) => part.replace(/^[@＠]|[,.:!?]+$/g, ''))
    .flatMap((name) => called(name).map((p) => `${p.name} ${name}\n`))
    .reduce((lines, line) => (utf8(lines + line).length > MAX_ALIAS_BYTES ? lines : lines + line), '');
}

/** @param {string} typed @returns {Promise<Sent.Search>} */
export async function readQuery(typed) {
  const words = typed
    .split('"')
    .map((part, i) => (i % 2 ? part : withAccounts(part)))
    .join('"');
  if (!FILTER.test(words)) return { words };
  // The server resolves dates in UTC, so shift now into local time and convert the results back.
  const now = Date.now() - new Date().getTimezoneOffset() * 60000;
  const answer = await request('POST', '/api/filters', { words, now, forgiving: true });
  const { search } = answer;
  if (!search) throw new Error(answer.code === 'E_BAD_REQUEST' ? answer.why : explain(answer.code, answer));
  /** @param {number} ms */
  const local = (ms) => ms && Math.max(1, new Date(`${new Date(ms).toISOString().split('T')[0]}T00:00`).getTime());
  return { ...search, since: local(search.since), until: local(search.until) };
}

/**
 * accountCalled returns the account name for a display name or one word of it, and any other name unchanged. It throws
 * if the name is ambiguous.
 */
function accountCalled(name = '') {
  const fits = personOf(name) || name[0] === '#' ? [] : directoryOf(everybody())(name);
  if (fits.length > 1)
    throw new Error(`${name} matches ${listed(fits.map((p) => `@${p.name}`))}. Use one of these names.`);
  return fits[0]?.name ?? name;
}

const isDeletedPartner = (name = '') =>
  joined().some((c) => c.name.toLowerCase() === `${name.toLowerCase()} (deleted)`);

/**
 * askFor runs a search. It tries names as typed before resolving them as display names, because the directory doesn't
 * contain deleted accounts or webhooks.
 * @param {Sent.Search} query
 */
export async function askFor(query) {
  const search = { ...query, forgiving: true, excludeForms: true, partial: true, aliases: aliasesOf(query.words) };
  return askNow({ search }).catch((error) => {
    if (!['E_BAD_SEARCH', 'E_BAD_NAME', 'E_NO_SUCH_USER'].includes(error.code)) throw error;
    const again = { ...search };
    for (const filter of /** @type {const} */ (['from', 'in', 'notFrom', 'notIn']))
      if (filter !== 'in' || !isDeletedPartner(query.in))
        again[filter] &&= again[filter].split('\n').map(accountCalled).join('\n');
    if (JSON.stringify(again) === JSON.stringify(search)) throw error;
    return askNow({ search: again });
  });
}

/**
 * adviceOn returns a hint on why a search may have missed results.
 * @param {Sent.Search} query
 * @param {number} hits
 */
export function adviceOn(query, hits) {
  if (hits) return '';
  const { words = '', ...filters } = query;
  if (excludes(query))
    return ' A minus sign excludes a word. To search for a word that starts with one, put it in quotes.';
  if (/["“”„«»＂]/.test(words)) return ' Quotes require an exact match. Try removing them.';
  if (/\S\s+\S/.test(words) || Object.values(filters).some(Boolean))
    return ' Results must match all words and filters. Try using fewer.';
  return ' Check the spelling, or try just the start of the word.';
}
