"""Lists the names that a release offers, one fact per line, to compare them with the next one's."""

import json
import re
import subprocess

import yaml

from .release import DEADLINE_S

PLUGINS = ("config", "discovery", "dns", "group", "lock", "queue", "scheduler", "sync", "topic",
           "trigger")
ANNOTATION = re.compile(r' ?\$(?:import "[^"]*")?[\w.]+\((?:"(?:[^"\\]|\\.)*"|[^)])*\)')


def output(*command):
    return subprocess.run(command, stdout=subprocess.PIPE, text=True, timeout=DEADLINE_S,
                          check=True).stdout


def commands(program):
    """Each command and each flag. The flags of `troupe` itself are those of all client commands."""
    found, command = set(), "troupe"
    for line in output(program, "help", "--format", "markdown").splitlines():
        if heading := re.fullmatch(r"#+ (troupe .*)", line):
            found.add(command := heading[1])
        elif flags := re.match(r"  (-[\w,-]+)", line):
            found.update(f"{command} {flag}" for flag in flags[1].split(","))
    return sorted(found)


def options(program):
    """The component types with their options and wires, and the deployment file's other keys."""
    plugins = [f"--plugin={name}" for name in PLUGINS]
    types = yaml.load(output(program, "describe", "--format", "yaml", *plugins), yaml.BaseLoader)
    keys = json.loads(output(program, "describe", "--json-schema"))["properties"]
    return sorted([*types, *keys,
                   *(f"{name} {part} {key}" for name, kind in types.items()
                     for part in ("options", "needs") for key in kind[part]),
                   *(f"{name}.{key}" for name in ("node", "runtime")
                     for key in keys[name]["properties"])])


def metrics(http):
    """Each metric with its kind, and each of its labels."""
    found = set()
    for name, (kind, _, samples) in http.metrics().items():
        found.add(f"{name} {kind}")
        found.update(f"{name} label {label}" for _, labels in samples for label, _ in labels)
    return sorted(found)


def schemas(prefix):
    """Each id, field, enumerant and parameter of the installed schemas, with its wire position."""
    return [f"{name}{fact}" for name, listing in _schema_listings(prefix)
            for fact in _schema_facts(listing)]


def displacing_fields(prefix, released):
    """The parameters and inline fields that are new since the schema facts `released`, and lack
    `$Recipe.addedIn`. They would move the released members of a C++ request struct."""
    found = []
    for name, listing in _schema_listings(prefix):
        if name == "coordination":  # The session's protocol has no request structs.
            continue
        local = re.sub(r'import "[^"]*"\.', "", listing)
        inline = "|".join(re.findall(r":(\w+) \$jsonInline", local))
        marked = re.sub(r"\$addedIn\(\d+\)", "MARKED", local)
        for fact in (name + fact for fact in _schema_facts(marked)):
            if fact in released or "MARKED" in fact:
                continue
            method, is_parameter, _ = fact.partition(" param ")
            struct = re.match(rf"{name}\.({inline})\.", fact)
            if (is_parameter and method in released
                    or struct and any(old.startswith(struct[0]) for old in released)):
                found.append(fact)
    return found


def _schema_listings(prefix):
    folder = prefix / "share" / "troupe" / "schemas"
    return [(file.stem, output("capnp", "compile", "-ocapnp", f"-I{folder}", file))
            for file in sorted(folder.glob("*.capnp"))]


def _schema_facts(listing):
    scopes = []
    for line in ANNOTATION.sub("", listing).splitlines():
        text, _, position = re.sub(r'import "[^"]*"\.', "", line).strip().partition("  # ")
        scope = "".join(f".{name}" for name in scopes)
        if text.endswith("{"):
            named = re.match(r"(?:struct|enum|interface) (\w+).*?(@\w+)", text)
            scopes.append(named[1] if named else text.split()[0])
            if named:
                yield f"{scope}.{named[1]} {named[2]}"
        elif text == "}":
            scopes.pop()
        elif method := re.fullmatch(r"(\w+ @\d+) \((.*)\) -> \((.*)\);", text):
            yield f"{scope}.{method[1]}"
            for part, fields in (("param", method[2]), ("result", method[3])):
                for index, field in enumerate(filter(None, re.split(r", (?=\w+ :)", fields))):
                    yield f"{scope}.{method[1]} {part} {index} {field}"
        elif text.strip(";") and not text.startswith("#"):
            yield f"{scope}.{text.rstrip(';')} {position}".rstrip()
