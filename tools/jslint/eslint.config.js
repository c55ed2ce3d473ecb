// ESLint's recommended rules. Paths are relative to the repository, where .ci/lint-js runs it.
import js from '@eslint/js';
import globals from 'globals';

export default [
  js.configs.recommended,
  { languageOptions: { globals: globals.browser } },
  { files: ['realnet/web/page/outbox.js'], languageOptions: { sourceType: 'script' } },
  { files: ['realnet/web/page/{connection,sender}.js'], languageOptions: { globals: { Outbox: 'readonly' } } },
];
