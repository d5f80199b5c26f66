"""Runs a page's examples as a team does: on a site from `troupe init`, with the team's token."""

import dataclasses
import shlex
from pathlib import Path

from page import Example
from support.manual_team import TEAM, access_file

# The examples name plain addresses for HTTP, so that port also admits clients without TLS.
START_MEMBER = """troupe init {site} --members 127.0.0.1 --host localhost
exec troupe run {site}/127.0.0.1/troupe.yaml --set http.tls=optional
"""
# As in docs/operate/production.md. The administrator's directory never reaches the examples.
ADD_TEAM = """TROUPE_SECURITY_DIR={site}/admin troupe auth apply {site}/teams.yaml
TROUPE_SECURITY_DIR={site}/admin troupe token create {team} > {site}/team.token
export TROUPE_TLS_CA={site}/ca.pem TROUPE_AUTH_TOKEN_FILE={site}/team.token
echo "header = \\"Authorization: Bearer $(cat {site}/team.token)\\"" > ~/.curlrc
"""
KAZOO_LOGIN = ('KazooClient("127.0.0.1:2181", use_ssl=True, ca={ca!r}, '
               'auth_data=[("digest", "{team}:" + open({token!r}).read().strip())])')
# The pages show the first text, and a team gets the second.
TEAM_OUTPUT = {
    "ip:127.0.0.1": f"user:{TEAM}",
    "no worker has": "no worker that you may list has",
    "name: backup-": f"name: {TEAM}-backup-",  # The job of a crontab's line.
}


def as_team(examples: list[Example], site: Path) -> list[Example]:
    """Replaces the page's server, and adapts kazoo's login and the expected output."""
    values = {"site": shlex.quote(str(site)), "team": TEAM}
    login = KAZOO_LOGIN.format(ca=str(site / "ca.pem"), team=TEAM, token=str(site / "team.token"))
    teams = access_file("\n".join(example.text for example in examples))
    access = f"cat > {values['site']}/teams.yaml <<'END'\n{teams}\nEND\n"
    changed = []
    for example in examples:
        if example.action == "server":
            # No example has the line 0, which names the second script.
            changed += [Example(example.line, "background", text=START_MEMBER.format(**values),
                                expected=["... info ready..."]),
                        Example(0, "run", text=access + ADD_TEAM.format(**values))]
        else:
            text = example.text.replace('KazooClient("127.0.0.1:2181")', login)
            expected = example.expected
            for printed, for_team in TEAM_OUTPUT.items():
                expected = [line.replace(printed, for_team) for line in expected]
            changed.append(dataclasses.replace(example, text=text, expected=expected))
    return changed
