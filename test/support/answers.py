"""Records the answers of a release, and compares those of a later program with them."""

import json
import shlex

# Text for people, which a release may reword.
MESSAGES = frozenset({"detail", "title", "doc", "last_error"})
# Values that depend on the time of the request.
AGES = frozenset({"next_age_ms"})
# Values that depend on the time and zxid of a new write.
GENERATED = frozenset({"zxid", "czxid", "mzxid", "pzxid", "ctime_ms", "mtime_ms", "time_ms",
                       "put_at_ms", "token", "receipt", "id", "ids", "nodes", "incarnation"})


def comparable(actual, frozen, varying=frozenset(), varies=False):
    """Returns `actual` without the object fields that `frozen` lacks, at any depth.

    Below a field named in `varying`, a value is replaced by the frozen one if both have the same
    type, and both or neither are empty.
    """
    if isinstance(actual, dict) and isinstance(frozen, dict):
        return {key: comparable(value, frozen[key], varying, key in varying)
                for key, value in actual.items() if key in frozen}
    if isinstance(actual, list) and isinstance(frozen, list) and len(actual) == len(frozen):
        return [comparable(*pair, varying, varies) for pair in zip(actual, frozen)]
    if varies and isinstance(frozen, (str, int)) and type(actual) is type(frozen):
        return frozen if (actual == "") == (frozen == "") else actual
    return actual


def answer(server, request):
    """Sends a command line, or the arguments of `Api.send`, and returns the answer as JSON."""
    if isinstance(request, str):
        output = server.run("--json", *shlex.split(request))
        return [json.loads(line) for line in output.splitlines()]
    return http_answer(server.api, request)


def http_answer(api, request):
    response = api.send(*request)
    is_json = "json" in response.headers.get("Content-Type", "")
    headers = {name: response.headers[name] for name in ("Content-Type", "ETag")
               if name in response.headers}
    if "." in headers.get("ETag", ""):  # The frozen answers have only the version.
        headers["ETag"] = '"' + headers["ETag"].strip('"').split(".")[1] + '"'
    return {"status": response.status, "headers": headers,
            "body": response.json if is_json else response.body.decode("latin-1")}


def offered(server):
    """Lists the routes, and each recipe method's parameters and results."""
    document = server.api.get("/openapi.json").ok().json
    names = [f"{verb} {path}" for path, verbs in document["paths"].items() for verb in verbs]
    for recipe in server.api.get("/recipes").ok().json["recipes"]:
        names += [f"{recipe['component']}.{method['name']} {part} {field['name']}"
                  for method in recipe["methods"] for part in ("params", "results")
                  for field in method[part]]
    return sorted(names)
