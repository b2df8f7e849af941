# SPDX-License-Identifier: GPL-3.0-or-later
"""The password portal in a browser (richtfest_lab.page.browser)."""


def log_in(page, url, user, password):
    page.driver.get(url)
    page.element("[name=user]").send_keys(user)
    page.element("[name=password]").send_keys(password + "\n")


def change_password(page, new):
    """After a login with a password that must be changed."""
    page.wait(lambda: page.script("return document.querySelector('#newpassword')?.offsetParent != null"), "the form")
    for field, text in (("new", new), ("confirm", new + "\n")):
        page.element(f"#{field}password").send_keys(text)


def wait_changed(page):
    """The page's scripts fill in all its texts."""
    page.expect(".message-positive", "changed")


def wait_refused(page, reason):
    page.expect("#errormsg", reason)
