# SPDX-License-Identifier: GPL-3.0-or-later
"""Chromium on the Richtfest page, operated by its visible labels."""

import contextlib
import os
import time

from richtfest_lab import host
from richtfest_lab.clients.browser import selenium
from richtfest_lab.errors import LabError

FIND_BUTTON = """
const [label, row] = arguments;
const scope = document.querySelector("dialog") ?? document;
return [...scope.querySelectorAll("button, a, label")].find(element => element.textContent === label &&
    !element.disabled && (!row || element.closest("tr")?.textContent.includes(row)));"""
REPLACE_TEXT = """
const editor = document.querySelector("textarea");
const start = editor.value.indexOf(arguments[0]);
editor.focus();
editor.setSelectionRange(start, start + arguments[0].length);
return start >= 0 && document.execCommand("insertText", false, arguments[1]);"""


@contextlib.contextmanager
def chromium(folder, address="127.0.0.1", seconds=120, names=None):
    """Yields a Page. The browser reaches only `address`, accepts its certificate, and has `folder` as its home.

    `names` maps hostnames to ports of that address."""
    rules = "".join(f"MAP {name} {address}:{port}, " for name, port in (names or {}).items())
    webdriver = selenium()
    from selenium.webdriver.chrome.service import Service
    options = webdriver.ChromeOptions()
    options.binary_location = host.need("chromium", "chromium")
    options.add_experimental_option("prefs", {"download.default_directory": f"{folder}/downloads",
                                              "profile.default_content_setting_values.automatic_downloads": 1})
    options.accept_insecure_certs = True
    options.set_capability("goog:loggingPrefs", {"browser": "SEVERE"})
    for word in ("--headless=new", "--no-sandbox", "--disable-gpu", "--disable-dev-shm-usage", "--no-first-run",
                 "--disable-background-networking", "--no-proxy-server", "--force-prefers-reduced-motion",
                 "--lang=en", "--window-size=1440,1100", f"--user-data-dir={folder}/chromium",
                 f"--host-resolver-rules={rules}MAP * ~NOTFOUND, EXCLUDE {address}"):
        options.add_argument(word)
    service = Service(host.need("chromedriver", "chromium-driver"), env=dict(os.environ, HOME=str(folder)))
    driver = webdriver.Chrome(service=service, options=options)
    try:
        driver.set_page_load_timeout(seconds)
        driver.set_script_timeout(seconds)
        yield Page(driver, seconds)
    finally:
        driver.quit()


class Page:
    def __init__(self, driver, seconds):
        self.driver, self.seconds = driver, seconds

    def script(self, source, *arguments):
        return self.driver.execute_script(source, *arguments)

    def wait(self, condition, what):
        """Returns the first true result."""
        deadline = time.monotonic() + self.seconds
        while not (result := condition()):
            if time.monotonic() > deadline:
                raise LabError(f"waited {self.seconds} s for {what}; the page shows:\n{self.text()}\n{self.errors()}")
            time.sleep(0.2)
        return result

    def element(self, css):
        return self.wait(lambda: self.driver.find_elements("css selector", css), css)[0]

    def text(self, css="body"):
        """With single blanks between all words."""
        return " ".join(self.script("return document.querySelector(arguments[0])?.innerText ?? ''", css).split())

    def expect(self, css, *texts):
        self.wait(lambda: all(text in self.text(css) for text in texts), f"{texts} in {css}")

    def button(self, label, row=None):
        """The enabled button, link or label, in the open dialog if there is one; `row` is a text in its table row."""
        return self.script(FIND_BUTTON, label, row)

    def click(self, label, row=None):
        """In one script, because a redraw between two would replace the button."""
        source = f"const button = (() => {{ {FIND_BUTTON} }})(); button?.click(); return Boolean(button)"
        self.wait(lambda: self.script(source, label, row), f"the button {label}")

    def open(self, label, row=None):
        """Clicks a button that opens a dialog."""
        self.click(label, row)
        self.element("dialog")

    def type(self, text):
        self.element("dialog input[type=text]").send_keys(text)

    def fill(self, values: dict[str, str]) -> None:
        """Types into a form's fields, by their keys, and unfolds their sections."""
        for key, value in values.items():
            field = self.element(f"dialog [name='{key}']")
            self.script("arguments[0].closest('details:not([open])')?.firstChild.click()", field)
            if field.tag_name == "select":
                field.find_element("css selector", f"option[value='{value}']").click()
            else:
                field.send_keys("\ue009a\ue000\ue003" + value)  # Ctrl+A, Backspace

    def choose(self, name: str, *paths: object) -> None:
        """Gives a dialog's file field these files."""
        self.element(f"dialog input[type=file][name={name}]").send_keys("\n".join(map(str, paths)))

    def press(self, code: str, key: str) -> None:
        """The key at the position `code`, on a keyboard whose layout makes it `key`."""
        for kind in ("keyDown", "keyUp"):
            self.driver.execute_cdp_cmd("Input.dispatchKeyEvent", {"type": kind, "code": code, "key": key})

    def picture(self, name: str) -> None:
        """With RF_SCREENSHOTS=DIR, saves the window at the widths of a phone and a desktop."""
        if folder := os.environ.get("RF_SCREENSHOTS"):
            for suffix, width in (("-phone", 400), ("", 1440)):
                self.driver.execute_cdp_cmd("Emulation.setDeviceMetricsOverride",
                                            {"width": width, "height": 950, "deviceScaleFactor": 1, "mobile": False})
                time.sleep(0.5)
                self.driver.save_screenshot(os.path.join(folder, f"{name}{suffix}.png"))

    def edit(self, old, new):
        """Replaces text in the profile editor."""
        self.element("textarea")
        assert self.script(REPLACE_TEXT, old, new), f"the profile lacks {old!r}"

    def finish(self, state="done"):
        """Waits for the end of the task in the dialog, closes that, and returns its text."""
        ended = self.element("#task-done, #task-failed").get_attribute("id")
        text = self.text("dialog")
        assert ended == f"task-{state}", text
        self.click("Close")
        return text

    def errors(self):
        """Uncaught exceptions, failed requests and violations of the content security policy, since the last call."""
        # Cockpit's stylesheet names fonts that it does not ship, and noVNC probes for H.264 and asks for TLS.
        expected = ("favicon", "/assets/fonts/", "VideoFrame", "secure context")
        messages = [entry["message"] for entry in self.driver.get_log("browser")]
        return [message for message in messages if not any(part in message for part in expected)]

    def log_in(self, url, user, password):
        """As after an earlier session with administrative access. Continue with `enter`."""
        self.driver.get(url)
        self.script("localStorage.setItem(arguments[0], 'any')", f"superuser:{user}")
        self.wait(self.element("#login-user-input").is_displayed, "the login form")
        self.element("#login-user-input").send_keys(user)
        self.element("#login-password-input").send_keys(password + "\n")

    def switch_user(self, url: str, user: str, password: str) -> None:
        self.driver.execute_cdp_cmd("Network.clearBrowserCookies", {})
        self.log_in(url, user, password)
        self.enter()

    def enter(self, name="richtfest"):
        self.driver.switch_to.default_content()
        self.driver.switch_to.frame(self.element(f"iframe[name$='/{name}'][data-loaded]"))
