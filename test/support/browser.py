"""Drives the web console in headless Chromium.

TROUPE_SCREENSHOTS names a folder in which `Browser.screenshot` saves pictures.
"""

import atexit
import functools
import os
import pathlib
import shutil
import unittest

from .servers import wait_until

try:
    from selenium import webdriver
    from selenium.common import exceptions
    from selenium.webdriver.chrome.service import Service
except ImportError:
    webdriver = None

# Valid as the name of a znode. If it is ever parsed as HTML, the policy reports a violation.
HOSTILE = "<script>alert(1)<img src=x onerror=alert(2)>"

# The tests send no keepalives, so their sessions must outlast the slowest browser.
SESSION_MS = 300_000
LONG_SESSIONS = {"sessions.timeout.max": f"{SESSION_MS}ms"}

FLAGS = ["--headless", "--disable-gpu", "--disable-quic", "--no-first-run",
         "--disable-background-networking", "--disable-component-update", "--disable-sync",
         "--disable-dev-shm-usage", "--no-proxy-server", "--hide-scrollbars",
         "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1, EXCLUDE localhost"]
WIDE, NARROW = (1360, 860), (400, 800)

# Clicks a visible, uncovered control, in the open dialog if there is one. WebDriver's own click has
# several steps, and is silently lost if a redraw replaces or moves the control between them.
CLICK_CONTROL = """
const [label, row, done] = arguments;
const scope = document.querySelector("dialog[open]") ?? document;
const target = [...scope.querySelectorAll("button, a, summary")].find(control =>
  (control.getAttribute("aria-label") ?? control.textContent).trim() === label &&
  !control.disabled && control.getClientRects().length > 0 &&
  (row === null || control.closest("tr")?.textContent.includes(row)));
if (!target) return done(false);
target.scrollIntoView({ block: "center", inline: "center" });
const { x, y, width, height } = target.getClientRects()[0];
if (!target.contains(document.elementFromPoint(x + width / 2, y + height / 2))) return done(false);
const navigates = target.matches("a[href]") &&
  new URL(target.getAttribute("href"), location.href).hash !== location.hash;
if (navigates) addEventListener("hashchange", () => done(true), { once: true });
target.focus();
target.dispatchEvent(new MouseEvent("click", { bubbles: true, cancelable: true }));
if (!navigates) done(true);
"""


class Browser:
    """One window. Its methods wait for the element or text that they need."""

    def __init__(self):
        options = webdriver.ChromeOptions()
        options.binary_location = shutil.which("chromium")
        for flag in FLAGS + (["--no-sandbox"] if os.geteuid() == 0 else []):
            options.add_argument(flag)
        options.set_capability("goog:loggingPrefs", {"browser": "ALL"})
        self.driver = webdriver.Chrome(service=Service(shutil.which("chromedriver")),
                                       options=options)
        self.emulate()

    def emulate(self, size=WIDE, scheme="light"):
        self.driver.execute_cdp_cmd("Emulation.setDeviceMetricsOverride", {
            "width": size[0], "height": size[1], "deviceScaleFactor": 1, "mobile": False})
        self.driver.execute_cdp_cmd("Emulation.setEmulatedMedia", {
            "features": [{"name": "prefers-color-scheme", "value": scheme}]})

    def open(self, port, view=""):
        """Loads the console afresh at a view such as "recipes/locks"."""
        self.driver.get("about:blank")
        self.driver.get(f"http://127.0.0.1:{port}/ui/#/{view}")

    def script(self, source, *arguments):
        return self.driver.execute_script(source, *arguments)

    def texts(self, selector):
        """The text of every matching element, now."""
        return self.script("return [...document.querySelectorAll(arguments[0])]"
                           ".map(found => found.innerText ?? found.textContent)", selector)

    def text(self, selector="body"):
        return "\n".join(self.texts(selector))

    def wait(self, condition, what, timeout_s=30):
        """Repeats `condition` until it is true, also if a redraw replaces its element."""
        def attempt():
            try:
                return condition()
            except (exceptions.StaleElementReferenceException, exceptions.NoSuchElementException):
                return False
        try:
            return wait_until(attempt, what, timeout_s, poll_s=0.05)
        except AssertionError as error:
            raise AssertionError(f"{error}\n{self.driver.current_url} shows:\n{self.text()}\n"
                                 f"errors: {self.errors()}") from None

    def see(self, *texts, within="body"):
        self.wait(lambda: all(map(self.text(within).__contains__, texts)), f"{texts} in {within}")

    def see_no(self, text, within="body"):
        self.wait(lambda: text not in self.text(within), f"{text!r} to leave {within}")

    def click(self, label, row=None):
        """Clicks the button or link with this text, in the table row that contains `row`."""
        self.wait(lambda: self.driver.execute_async_script(CLICK_CONTROL, label, row),
                  f"a control {label!r}" + (f" in the row of {row!r}" if row else ""))

    def press(self, keys):
        """Types into the element that has the focus at the time of each key."""
        webdriver.ActionChains(self.driver).send_keys(keys).perform()

    def fill(self, **values):
        """Types into the fields with these names. True or False sets a checkbox."""
        for name, value in values.items():
            field = self.wait(functools.partial(self.driver.find_element, "name", name), name)
            if isinstance(value, bool):
                if field.is_selected() != value:
                    field.click()
                continue
            if field.tag_name != "select":
                field.clear()
            field.send_keys(value)

    def confirm(self, label):
        """Clicks a button of the dialog that opens, and waits until the dialog has closed."""
        self.wait(lambda: self.texts("dialog[open]"), "a dialog")
        self.click(label)
        # A closed dialog and its fields stay in the document until the next frame.
        self.wait(lambda: not self.texts("dialog"), "the dialog to close")

    def errors(self):
        """Uncaught errors and policy violations since the last call. Failed requests are none."""
        return [entry["message"] for entry in self.driver.get_log("browser")
                if entry["level"] == "SEVERE" and entry.get("source") != "network"]

    def screenshot(self, name):
        """Saves NAME-light.png, NAME-dark.png and NAME-narrow.png, if screenshots are wanted."""
        folder = os.environ.get("TROUPE_SCREENSHOTS")
        if not folder:
            return
        pathlib.Path(folder).mkdir(parents=True, exist_ok=True)
        for variant, size, scheme in (("narrow", NARROW, "light"), ("dark", WIDE, "dark"),
                                      ("light", WIDE, "light")):
            self.emulate(size, scheme)
            height = self.script("return document.documentElement.scrollHeight")
            self.emulate((size[0], min(height, 2000)), scheme)
            self.driver.save_screenshot(f"{folder}/{name}-{variant}.png")
        self.emulate()


@functools.cache
def shared_browser():
    """The one browser of this process."""
    if webdriver is None or not shutil.which("chromium") or not shutil.which("chromedriver"):
        raise unittest.SkipTest("chromium, chromium-driver or python3-selenium is not installed")
    browser = Browser()
    atexit.register(browser.driver.quit)
    return browser


class BrowserCase(unittest.TestCase):
    """Fails a test during which the page threw an error or violated its security policy."""

    @classmethod
    def setUpClass(cls):
        cls.browser = shared_browser()

    def tearDown(self):
        self.browser.driver.get("about:blank")
        self.assertEqual(self.browser.errors(), [])
