# SPDX-License-Identifier: GPL-3.0-or-later
"""How a person logs in to a guest's page with a browser. Each ends when the page shows `text`, which only somebody sees who is in."""

import json


def crm(chromium, host, user, password, text):
    """Tryton's web client, at the list of parties."""
    chromium.driver.get(f"https://{host}/#tryton/model/party.party")
    field = chromium.type("#login", user)
    chromium.wait_true("[...document.querySelectorAll('#database')].some(field => field.value)")  # its server is asked; without, nothing is sent
    field.submit()
    chromium.type("#ask-dialog-entry", password).submit()
    chromium.wait_text(text)


def cloud(chromium, host, user, password, text):
    """Nextcloud's files: by way of the login, and back."""
    chromium.driver.get(f"https://{host}/index.php/apps/files/")
    chromium.type("input#user", user)
    chromium.type("input#password", password).submit()
    row = "[...document.querySelectorAll('.files-list tbody tr')]"  # what was changed lately is shown above, before the list is there
    chromium.wait_true(f"{row}.some(row => row.textContent.includes({json.dumps(text)}))")
