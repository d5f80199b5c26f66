#!/usr/bin/python3
"""Gives one crontab to Debian's cron and to Troupe, and compares what its commands observe."""

import os
import pathlib
import shutil
import subprocess

from support.case import main
from support.commands import CommandCase
from support.servers import troupe_program, wait_until

CRON = "/usr/sbin/cron"
TWO_FIRE_TIMES_S = 150

# Each command writes one file in $OUT. The first background child lasts until the next minute.
CRONTAB = r"""
* * * * * pwd > $OUT/directory
* * * * * env | grep -v ^TROUPE_ | sort > $OUT/environment
* * * * * wc -c > $OUT/no_input
* * * * * cat > $OUT/input%one%%two \% three\n \\ \\%four
* * * * * cat > $OUT/ended_input%one%
* * * * * wc -c > $OUT/empty_input%
* * * * * printf '\%s\n' 'a\%b' 'c\\d' 'e\f' 'g\\\%' > $OUT/escapes # a comment
* * * * * cd $OUT; if mkfifo gate; then setsid cat gate > daemon & else echo finished > gate; fi
* * * * * (tail --pid $$ -f /dev/null; echo late; echo finished > $OUT/background) &
SPACED = ' a b'
LITERAL=$HOME/~ # no comment
EMPTY=""
PATH=/bin:/nowhere
LOGNAME=other
HOME=/usr
* * * * * env | grep -v ^TROUPE_ | sort > $OUT/variables
* * * * * pwd > $OUT/other_home
SHELL=/bin/bash
* * * * * seq 300000 | tee >(gzip -9 | md5sum > $OUT/substitution) > /dev/null
* * * * * echo $0 {a,b} > $OUT/shell
"""
COMMANDS = CRONTAB.count("* * * * *")

# This cron sees none of the machine's crontabs, variables or mail programs.
PRIVATE_CRON = f"""
for directory in /run /var/spool /etc/cron.d /etc/pam.d; do mount -t tmpfs none $directory; done
mount --bind /dev/null /etc/crontab
if [ -e /usr/sbin/sendmail ]; then mount --bind /bin/true /usr/sbin/sendmail; fi
printf '%s required pam_permit.so\\n' auth account session > /etc/pam.d/cron
install -D -m 600 crontab /var/spool/cron/crontabs/root
exec {CRON} -f
"""
NAMESPACES = ["unshare", "--mount", "--net", "--pid", "--kill-child"]


class Comparison(CommandCase):
    maxDiff = None

    def observe(self, words, environment):
        """Runs the program until each command has written its file, and returns the files."""
        def complete_files():
            self.assertIsNone(process.poll())
            files = {file.name: file.read_text() for file in out.iterdir() if file.is_file()}
            return len(files) == COMMANDS and all(files.values()) and files

        out = self.home / "out"
        out.mkdir()
        with subprocess.Popen(words, cwd=self.home, env={**environment, "INHERITED": "1"},
                              stdout=subprocess.DEVNULL) as process:
            try:
                files = wait_until(complete_files, "all commands", TWO_FIRE_TIMES_S, 0.2)
            finally:
                process.kill()
        shutil.rmtree(out)
        return files

    def test_commands_observe_the_same(self):
        if not pathlib.Path(CRON).exists():
            self.skipTest("cron is not installed")
        if os.geteuid() != 0 or subprocess.run([*NAMESPACES, "true"], check=False).returncode:
            self.skipTest("a private spool for cron needs root and namespaces")
        (self.home / "crontab").write_text(f"OUT={self.home}/out{CRONTAB}")
        path = {"PATH": os.environ["PATH"]}
        expected = self.observe([*NAMESPACES, "sh", "-ec", PRIVATE_CRON], path)
        self.troupe("tasks", "apply", "--crontab", "crontab")
        self.assertEqual(self.observe([troupe_program(), "worker", "--shell"],
                                      {**path, "TROUPE_SERVER": self.native}), expected)


if __name__ == "__main__":
    main()
