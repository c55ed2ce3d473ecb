// ESLint rules that use MDN's compatibility data to find features that Safari 16.4 doesn't support on macOS or iOS.
//
// Where the web app works without a feature, say so in an eslint-disable comment.
import { createRequire } from 'node:module';

const { api, css, javascript } = createRequire(import.meta.url)('@mdn/browser-compat-data');

const OLDEST = 16.4;

// Features that Safari doesn't support but the web app doesn't depend on. It checks for Notification before using it,
// and the others affect only appearance.
const OPTIONAL = ['Notification', 'cursor', 'scrollbar-width', 'overflow-anchor', 'resize'];

// ESLint has no type information, so the members of these interfaces are checked on every object.
const COMMON = ['Node', 'Element', 'HTMLElement', 'HTMLDialogElement', 'HTMLInputElement', 'HTMLTextAreaElement', 'Selection', 'Range', 'Response', 'Blob'];
const INSTANCES = { window: api.Window, document: api.Document, navigator: api.Navigator, crypto: api.Crypto, history: api.History, performance: api.Performance };

function isMissing(feature) {
  const has = (s) => !s.prefix && !s.alternative_name && !s.flags && parseFloat(`${s.version_added}`.replace('≤', '')) <= OLDEST &&
    !(parseFloat(s.version_removed) <= OLDEST);
  return Boolean(feature?.__compat) && !['safari', 'safari_ios'].every((browser) => [feature.__compat.support[browser]].flat().some(has));
}

// reporter returns a function that reports a name if Safari supports none of the features that it may refer to.
const reporter = (context) => (node, name, ...features) => {
  const known = features.filter((feature) => feature?.__compat);
  if (known.length && known.every(isMissing) && !OPTIONAL.includes(name)) context.report({ loc: node.loc, message: `Safari ${OLDEST} lacks ${name}.` });
};

// named returns the features with the given name, at any depth of the tree.
const named = (tree, name) => Object.entries(tree).flatMap(([key, below]) => (key === '__compat' ? [] : key === name ? [below] : named(below, name)));

function scripts(context) {
  const check = reporter(context);
  return {
    Program(program) {
      const scope = context.sourceCode.getScope(program);
      for (const { identifier } of [...scope.through, ...scope.variables.filter((v) => !v.defs.length).flatMap((v) => v.references)]) {
        const { name } = identifier;
        check(identifier, name, api[name], api.Window[name], javascript.builtins[name]);
      }
    },
    'MemberExpression[computed=false]'({ object, property }) {
      const { name } = property;
      const owner = object.name && (INSTANCES[object.name] ?? api[object.name] ?? javascript.builtins[object.name]);
      if (OPTIONAL.includes(object.name)) return;
      if (owner) check(property, name, owner[`${name}_static`] ?? owner[name] ?? (object.name === 'window' && api[name]));
      else if (COMMON.some((type) => isMissing(api[type][name]))) check(property, name, ...[api, javascript.builtins].flatMap(Object.values).map((type) => type[name]));
    },
    'CallExpression[callee.property.name="addEventListener"], CallExpression[callee.name="addEventListener"]'({ arguments: [type] }) {
      check(type, `the event ${type.value}`, ...Object.values(api).map((target) => target[`${type.value}_event`]));
    },
  };
}

function styles(context) {
  const check = reporter(context);
  const isGuarded = (node) => context.sourceCode.getAncestors(node).some((above) => above.type === 'Atrule' && above.name === 'supports');
  const use = (node, name, ...features) => isGuarded(node) || check(node, name, ...features);
  const useFunction = (node, name) => use(node, `${name}()`, ...named(css.types, name));
  return {
    Atrule: (node) => use(node, `@${node.name}`, css['at-rules'][node.name]),
    Feature: (node) => use(node, node.name, css['at-rules'].media[node.name]),
    'Rule Rule, Rule Atrule': (node) => use(node, 'nesting', css.selectors.nesting),
    'PseudoClassSelector, PseudoElementSelector': (node) => use(node, `:${node.name}`, css.selectors[node.name]),
    Function: (node) => useFunction(node, node.name),
    Dimension: (node) => use(node, `the unit ${node.unit}`, css.types.length[node.unit]),
    Declaration(node) {
      const { property, value } = node;
      if (value.type === 'Raw') for (const [, name] of value.value.matchAll(/([\w-]+)\(/g)) useFunction(node, name); // a custom property
      const prefixed = context.sourceCode.getParent(node).children?.some((sibling) => sibling.property === `-webkit-${property}`);
      if (prefixed || OPTIONAL.includes(property)) return;
      use(node, property, css.properties[property]);
      for (const { name } of value.children ?? []) use(node, `${property}: ${name}`, css.properties[property]?.[name]);
    },
  };
}

export default { rules: { scripts: { create: scripts }, styles: { create: styles } } };
