import js from '@eslint/js';

const globals = (...names) => Object.fromEntries(names.map((name) => [name, 'readonly']));

export default [
  js.configs.recommended,
  {
    languageOptions: {
      globals: globals(
        'AbortController',
        'AbortSignal',
        'URL',
        'clearTimeout',
        'console',
        'fetch',
        'performance',
        'process',
        'setImmediate',
        'setTimeout',
      ),
    },
    rules: {
      curly: ['error', 'multi-line'],
      eqeqeq: 'error',
      'no-var': 'error',
      'object-shorthand': 'error',
      'prefer-const': 'error',
    },
  },
  {
    files: ['dtkv/server/console/page/*.js'],
    languageOptions: {
      globals: globals(
        'Blob',
        'ResizeObserver',
        'TextDecoder',
        'TextEncoder',
        'atob',
        'btoa',
        'cancelAnimationFrame',
        'clearInterval',
        'document',
        'getComputedStyle',
        'location',
        'requestAnimationFrame',
        'sessionStorage',
        'setInterval',
        'window',
      ),
    },
  },
];
