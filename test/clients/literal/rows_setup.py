"""The options of the commands that set a site up."""

from frame import TestedIn

ROWS = (
    TestedIn("test/server/security/test_secure_deployment.py", "init-security", "--host",
             "--issue-server"),
)
