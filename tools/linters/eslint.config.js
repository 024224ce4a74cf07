// tools/lint points NODE_PATH at build/linters, which only `require` follows.
const js = require("@eslint/js");
const globals = require("globals");

module.exports = [
    js.configs.recommended,
    { languageOptions: { globals: { ...globals.node, ...globals.browser } } },
];
