"""A deployment with every case of the rule for finding a recipe (docs/use/finding-recipes.md)."""

import pathlib
import re
import tempfile

from . import servers

NAMES = {"queues": "mail", "services": "registry", "tasks": "batch"}  # In place of the defaults.
SIBLINGS = """
  alerts:  { type: recipe.topic, mount: /alerts }
  backups: { type: recipe.sync, mount: /backups }
  drafts:  { type: recipe.config, mount: /drafts }
  nightly: { type: recipe.scheduler, mount: /nightly }
  spare:   { type: recipe.lock, mount: /spare }
"""


def write_deployment(case, locks_are_down=False):
    """Writes a variant of single.yaml for the test class `case`, and returns its path."""
    text = pathlib.Path(servers.troupe_config("single.yaml")).read_text("utf-8")
    for default, name in NAMES.items():
        text = re.sub(rf"(?m)^  {default}:", f"  {name}:", text)
    if locks_are_down:  # The check reads no device, so only the start finds that the key is empty.
        text = text.replace("type: recipe.lock,", "type: recipe.lock, token_key_file: /dev/null,")
    path = pathlib.Path(case.enterClassContext(tempfile.TemporaryDirectory()), "renamed.yaml")
    path.write_text(text.replace("\ncomponents:\n", f"\ncomponents:{SIBLINGS}"))
    return path
