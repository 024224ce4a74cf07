// tools/lint points NODE_PATH at build/linters, which only `require` follows.
const js = require("@eslint/js");
const globals = require("globals");
const typescript = require("typescript-eslint");

const files = ["**/*.ts", "**/*.tsx"];

module.exports = [
    js.configs.recommended,
    { languageOptions: { globals: { ...globals.node, ...globals.browser } } },
    ...typescript.configs.recommendedTypeChecked.map((config) => ({ ...config, files })),
    {
        files,
        languageOptions: { parserOptions: { projectService: true } },
        rules: { "max-len": ["error", 120], "@typescript-eslint/no-import-type-side-effects": "error" },
    },
];
