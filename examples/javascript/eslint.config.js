import js from "@eslint/js";
import globals from "globals";

export default [
  js.configs.recommended,
  { files: ["buy.js"], languageOptions: { globals: globals.browser } },
  { ignores: ["buy.js"], languageOptions: { globals: globals.node } },
];
