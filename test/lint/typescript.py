"""Checks the TypeScript of the web console, of plugins' pages and of the Node.js library.

The pages use Debian's tools. That ESLint cannot parse TypeScript, so it reads the JavaScript that
esbuild makes of each file. The library has its own tools, from npm.
"""

import json
import tempfile
from pathlib import Path

from lint_files import Runner

HERE = Path(__file__).resolve().parent
PAGE_INTERFACE = HERE.parents[1] / "runtime/include/troupe/console.d.ts"
COMPILER_OPTIONS = {
    "strict": True, "noEmit": True, "noUnusedLocals": True, "noFallthroughCasesInSwitch": True,
    "target": "es2020", "module": "es2020", "moduleResolution": "node",
    "lib": ["es2020", "dom", "dom.iterable"], "types": [], "skipDefaultLibCheck": True,
}
# Only Debian's own Node.js finds Debian's modules without NODE_PATH.
ESLINT = ["env", "NODE_PATH=/usr/share/nodejs", "eslint", "--no-eslintrc", "--format=unix",
          f"--config={HERE / 'eslint.json'}", "."]
LIBRARY = "runtime/client/node"
NODE_FOLDERS = (f"{LIBRARY}/", "test/clients/libraries/drivers/node/")


def check_library_types(root: Path, run: Runner) -> str:
    return run(root, [f"{LIBRARY}/node_modules/.bin/tsc", "--pretty", "false",
                      "--project", LIBRARY])


def check_library_style(root: Path, paths: list[str], run: Runner) -> str:
    config = f"{LIBRARY}/eslint.config.js"
    return run(root, [f"{LIBRARY}/node_modules/.bin/eslint", "--max-warnings=0",
                      f"--config={config}", config, *paths])


def check_types(root: Path, paths: list[str], run: Runner) -> str:
    files = [str(PAGE_INTERFACE)] + [str(root / path) for path in paths]
    with tempfile.TemporaryDirectory(prefix="troupe-tsc-") as folder:
        project = Path(folder, "tsconfig.json")
        project.write_text(json.dumps({"compilerOptions": COMPILER_OPTIONS, "files": files}))
        return run(root, ["tsc", "--pretty", "false", "--project", str(project)])


def check_style(root: Path, paths: list[str], run: Runner) -> str:
    with tempfile.TemporaryDirectory(prefix="troupe-eslint-") as folder:
        # This ESLint parses no syntax after ES2019.
        errors = run(root, ["esbuild", *paths, "--target=es2019", "--log-level=warning",
                            "--outbase=.", f"--outdir={folder}"])
        findings = errors or run(Path(folder), ESLINT)
        if findings and not errors:
            findings += "The line numbers are those of `esbuild --target=es2019 FILE.ts`.\n"
        return findings.replace(folder + "/", "")
