// Finds the comments, strings, numbers and keywords in code, and the changed lines in a diff.
//
// It takes time linear in the input, because a token that has started always matches: an unclosed string or comment
// extends to the end of its line or of the code, so no text is scanned twice.

/** @typedef {{kind: string, start: number, end: number}} Token */

// Longer code is coloured only up to this many characters, which also bounds the regular expressions' stacks.
const MAX_LENGTH = 1 << 16;

const SLASHES = /\/\/.*/;
const BLOCK = /\/\*[^]*?(?:\*\/|$)/;
const HASH = /(?<!\S)#.*/;
const DASHES = /--.*/;
const MARKUP = /<!--[^]*?(?:-->|$)/;

const DOUBLE = /"(?:[^"\\\n]|\\[^])*"?/;
const SINGLE = /'(?:[^'\\\n]|\\[^])*'?/;
const SINGLE_IN_PROSE = /(?<!\w)'[^'\n]*'?/; // not the apostrophe in "don't"
const CHARACTER = /'(?:[^'\\\n]|\\.\w{0,8})'/; // not Rust's lifetime 'a
const BACKTICKS = /`[^`]*`?/;
const TRIPLE = /"""[^]*?(?:"""|$)|'''[^]*?(?:'''|$)/;

const CONSTANTS = 'true false null';
const CONTROL = `${CONSTANTS} break case continue default do else for if return switch while`;
const OBJECTS = `${CONTROL} catch class const enum extends finally import interface new private public static this throw try`;

/** @type {[names: string, comments: RegExp[], strings: RegExp[], keywords: string][]} */
const LANGUAGES = [
  [
    'go golang',
    [SLASHES, BLOCK],
    [DOUBLE, CHARACTER, BACKTICKS],
    `${CONTROL} chan const defer fallthrough func go goto import interface map nil package range select struct type var`,
  ],
  [
    'js javascript jsx mjs node ts tsx typescript',
    [SLASHES, BLOCK],
    [DOUBLE, SINGLE, BACKTICKS],
    `${OBJECTS} as async await delete export from function in instanceof let of type typeof undefined var void yield`,
  ],
  [
    'c c++ cpp cs csharp dart h java kotlin kt objc php proto scala swift',
    [SLASHES, BLOCK],
    [TRIPLE, DOUBLE, SINGLE],
    `${OBJECTS} async await bool char double final float fun func function guard implements in include int let long namespace nil override package protected sizeof struct template typedef unsigned using val var void when`,
  ],
  [
    'rs rust',
    [SLASHES, BLOCK],
    [DOUBLE, CHARACTER],
    'as async await break const continue dyn else enum false fn for if impl in let loop match mod move mut pub return self Self static struct trait true type unsafe use where while',
  ],
  [
    'py python python3',
    [/#.*/],
    [TRIPLE, DOUBLE, SINGLE],
    'and as assert async await break class continue def del elif else except False finally for from global if import in is lambda None not or pass raise return True try while with yield',
  ],
  [
    'rb ruby',
    [HASH],
    [DOUBLE, SINGLE],
    `${CONTROL} and begin class def elsif end ensure module nil not or raise require rescue self then unless until when yield`,
  ],
  [
    'bash console sh shell zsh',
    [HASH],
    [DOUBLE, SINGLE_IN_PROSE],
    'case do done elif else esac exit export fi for function if in local return then until while',
  ],
  [
    'docker dockerfile',
    [HASH],
    [DOUBLE, SINGLE_IN_PROSE],
    'ADD ARG AS CMD COPY ENTRYPOINT ENV EXPOSE FROM LABEL RUN USER VOLUME WORKDIR',
  ],
  [
    'mysql postgres psql sql sqlite',
    [DASHES, BLOCK],
    [SINGLE],
    `${CONSTANTS} alter and as asc between by case create delete desc distinct drop else end exists from group having in index inner insert into is join key left like limit not on or order primary select set table then union update values when where with`.replace(
      /\w+/g,
      (word) => `${word} ${word.toUpperCase()}`,
    ),
  ],
  ['json json5 jsonc', [SLASHES, BLOCK], [DOUBLE], CONSTANTS],
  ['conf hcl ini make makefile nginx terraform tf toml yaml yml', [HASH], [DOUBLE, SINGLE_IN_PROSE], CONSTANTS],
  ['css scss', [BLOCK], [DOUBLE, SINGLE], 'important media'],
  ['html svg xml', [MARKUP], [/(?<==)"[^"]*"?/], ''],
];

// Common names of languages that get no colours.
const PLAIN =
  'clojure csv elixir erlang graphql groovy haskell http julia latex log lua markdown md nix perl plaintext powershell r text txt vue zig';

// A whole word is consumed even if it is no keyword, so that the 8 in utf8 is no number.
const NUMBER_OR_WORD = /(?<number>\d\w*(?:\.\d\w*)*)|(?<keyword>[\p{L}_$][\p{L}\p{N}_$]*)/u;
const DIFF = /^(?:(?<comment>(?:@@|diff |index |\+\+\+ |--- ).*)|(?<added>\+.*)|(?<removed>-.*))/gm;

/** @param {RegExp[]} patterns */
const anyOf = (patterns) => patterns.map(({ source }) => source).join('|');

/**
 * grammarOf returns the pattern for a language's tokens, with one named group for each kind, and its keywords.
 * @param {string} language
 */
function grammarOf(language) {
  if (language === 'diff' || language === 'patch') return { pattern: DIFF, keywords: new Set() };
  const found = LANGUAGES.find(([names]) => names.split(' ').includes(language));
  if (!found) return null;
  const [, comments, strings, keywords] = found;
  const source = `(?<comment>${anyOf(comments)})|(?<string>${anyOf(strings)})|${NUMBER_OR_WORD.source}`;
  return { pattern: new RegExp(source, 'gu'), keywords: new Set(keywords.split(' ')) };
}

/** @param {string} word */
export const isLanguage = (word) =>
  PLAIN.split(' ').includes(word.toLowerCase()) || Boolean(grammarOf(word.toLowerCase()));

/**
 * tokensOf yields the tokens to colour, in order. An unknown language has none, because the text may be a log or prose.
 * @param {string} code
 * @param {string} language
 * @returns {Generator<Token>}
 */
export function* tokensOf(code, language) {
  const grammar = grammarOf(language.toLowerCase());
  if (!grammar) return;
  for (const { 0: text, index, groups = {} } of code.slice(0, MAX_LENGTH).matchAll(grammar.pattern)) {
    const kind = Object.keys(groups).find((name) => groups[name]) ?? '';
    if (kind !== 'keyword' || grammar.keywords.has(text)) yield { kind, start: index, end: index + text.length };
  }
}
