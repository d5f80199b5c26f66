#!/usr/bin/python3
"""The console's page for users, roles and tokens."""

from support.access import closed_server
from support.browser import HOSTILE, BrowserCase
from support.case import main


class AccessPage(BrowserCase):

    def sign_in(self, token):
        self.browser.see("Sign in")
        self.browser.click("Token")
        self.browser.fill(token=token)
        self.browser.press("\n")

    def submit(self, button, accept, row=None, **fields):
        self.browser.click(button, row)
        self.browser.fill(**fields)
        self.browser.confirm(accept)

    def test_an_administrator_sets_up_a_user_and_revokes_its_token(self):
        _, access = self.enterContext(closed_server())
        browser = self.browser
        access.troupe("create", "/shop", "open")
        ops = access.add_user("ops", f"read /{HOSTILE}", "read,write /troupe/locks/ops-*",
                              identities=["x509:CN=ops,O=Acme"])
        browser.open(access.ports[1][1], "access")
        self.sign_in(access.admin)
        browser.see("root", "x509:CN=ops,O=Acme", HOSTILE, within="main")

        self.submit("Add user", "Add", user="ann", identity="sasl:ann")
        self.submit("Add role", "Grant", role="billing", path="/shop", permissions="read,write")
        browser.see("sasl:ann", "billing", within="main")
        browser.screenshot("access")
        browser.click("ann")
        self.submit("Give role", "Give", role="billing")
        browser.click("New token")
        browser.click("Create")
        browser.see("Copy it now")
        token = browser.text("dialog pre")
        browser.confirm("Close")
        access.troupe("set", "/shop", "closed", token=token)
        [listed] = access.api().get("/users/ann").json["tokens"]
        self.assertEqual(listed["expires_ms"] - listed["created_ms"], 30 * 86_400_000)
        browser.see(listed["id"], within="main")
        browser.screenshot("access-user")

        browser.click("Explain")
        browser.fill(path="/payroll")
        browser.click("Explain")
        browser.see("Denied", "/payroll", within="dialog")
        browser.confirm("Close")
        self.submit("Revoke", "Revoke")
        browser.see("The user has no token")
        access.troupe("get", "/shop", token=token, code=3)

        browser.click("billing")
        self.submit("Revoke", "Revoke", row="/shop")
        browser.see("The role has no grant")
        browser.click("Remove role")
        browser.click("Remove")
        browser.see("ann", within="dialog")
        browser.confirm("Cancel")
        browser.click("ann")
        self.submit("Remove user", "Remove")
        self.submit("Change mode", "Set mode", mode="off")
        browser.see("Grants are not enforced")
        browser.see_no("sasl:ann")
        access.troupe("auth", "enable")

        browser.click("Sign out")
        self.sign_in(ops)
        browser.see("Not permitted", within="main")
        self.assertIn("ops", browser.text(".account"))
        self.assertNotIn("Access", browser.texts("nav a"))

    def test_the_overview_counts_only_what_a_team_may_read(self):
        _, access = self.enterContext(closed_server())
        browser = self.browser
        for queue in ("shop-mail", "payroll"):
            access.troupe("queue", "put", queue, "x")
        token = access.add_user("shop", "read /troupe/queues/shop-*")
        browser.open(access.ports[1][1])
        browser.click("Continue without signing in")
        browser.see("You may not read any recipe", within=".verdict")
        browser.click("Sign in")
        self.sign_in(token)
        browser.see("Your work is all right")
        browser.screenshot("overview-team")
        browser.click("Queues: 1")
        browser.see("shop-mail", "/s", within="table")

    def test_the_root_of_the_tree_leads_a_team_to_its_subtrees(self):
        _, access = self.enterContext(closed_server())
        browser = self.browser
        access.troupe("create", "-p", "/apps/shop/cart")
        token = access.add_user("shop", "read /apps/shop", "read /troupe/queues/shop-*")
        browser.open(access.ports[1][1], "tree")
        self.sign_in(token)
        browser.see("Your subtrees", "/troupe/queues/shop-", within="main")
        browser.click("/apps/shop")
        browser.see("cart", within="main")


if __name__ == "__main__":
    main()
