// SPDX-License-Identifier: GPL-3.0-or-later
// `make lint-new` copies this file next to the npm packages that it imports.
import js from "@eslint/js";
import stylistic from "@stylistic/eslint-plugin";
import globals from "globals";

export default [
    js.configs.recommended,
    {
        // The page runs in administrators' browsers without a build step.
        languageOptions: { ecmaVersion: 2022, globals: { ...globals.browser, cockpit: "readonly" } },
        plugins: { "@stylistic": stylistic },
        rules: {
            "@stylistic/max-len": ["error", 120],
            "@stylistic/semi": "error",
            "eqeqeq": "error",
            "no-eval": "error",
            "no-restricted-properties": [
                "error", { property: "innerHTML" }, { property: "outerHTML" }, { property: "insertAdjacentHTML" },
                { object: "cockpit", property: "script" },
            ],
            "no-var": "error",
            "prefer-const": "error",
        },
    },
];
