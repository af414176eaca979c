// SPDX-License-Identifier: Apache-2.0
import js from '@eslint/js';
import globals from 'globals';

export default [
    js.configs.recommended,
    {files: ['web/**'], languageOptions: {globals: globals.browser}},
    {files: ['tests/**', 'bench/**'], languageOptions: {globals: {...globals.browser, ...globals.node}}},
];
