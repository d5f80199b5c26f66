"""The table of who may do what. test_permissions.py runs it, and test_two_teams.py reuses it.

`rules` has the callers and the kinds of acts. `recipe_rows` and `server_rows` have the rows.
"""

from .recipe_rows import RECIPES
from .server_rows import SERVER

TABLE = [*RECIPES, *SERVER]
