// ESLint's recommended rules. Paths are relative to the repository, where .ci/lint-js runs it.
import css from '@eslint/css';
import js from '@eslint/js';
import globals from 'globals';
import safari from './safari.js';

export default [
  { ...js.configs.recommended, ignores: ['**/*.css'] },
  { ignores: ['**/*.css'], languageOptions: { globals: globals.browser } },
  { files: ['realnet/web/page/**/*.js'], plugins: { safari }, languageOptions: { ecmaVersion: 2023 }, rules: { 'safari/scripts': 'error' } },
  { files: ['realnet/web/page/**/*.css'], plugins: { css, safari }, language: 'css/css', rules: { 'safari/styles': 'error' } },
  { files: ['realnet/web/page/start.js'], languageOptions: { sourceType: 'script', ecmaVersion: 2017 }, rules: { 'no-unused-vars': ['error', { caughtErrorsIgnorePattern: '^_' }] } },
  { files: ['realnet/web/page/chat/update.js'], languageOptions: { globals: { Start: 'readonly' } } },
  { files: ['realnet/web/page/net/outbox.js'], languageOptions: { sourceType: 'script' } },
  { files: ['realnet/web/page/net/{connection,sender,survival}.js', 'realnet/web/page/parts/upload/queue.js'], languageOptions: { globals: { Outbox: 'readonly' } } },
];
