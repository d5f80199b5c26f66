"""Support for the console's tests. Importing it makes test/conformance/support importable."""

import pathlib
import sys

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "conformance"))
