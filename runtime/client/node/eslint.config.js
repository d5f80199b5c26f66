import js from "@eslint/js";
import { defineConfig } from "eslint/config";
import ts from "typescript-eslint";

// typescript-eslint needs the API of TypeScript 6, so package.json installs that as `typescript`.
// The command `tsc` is that of TypeScript 7.
export default defineConfig(
  js.configs.recommended,
  ts.configs.recommendedTypeChecked,
  {
    languageOptions: {
      parserOptions: { project: "./tsconfig.json", tsconfigRootDir: import.meta.dirname },
    },
    rules: {
      eqeqeq: "error",
      "@typescript-eslint/no-floating-promises": ["error", {
        allowForKnownSafeCalls: [{ from: "package", package: "node:test", name: "test" }],
      }],
    },
  },
  { files: ["**/*.js"], extends: [ts.configs.disableTypeChecked] },
  { ignores: ["**/dist/"] },
);
