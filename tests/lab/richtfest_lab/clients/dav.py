# SPDX-License-Identifier: GPL-3.0-or-later
"""Files (WebDAV), events and tasks (CalDAV), as a person's computer and telephone write them to Nextcloud."""

import html
import re
from urllib.parse import unquote, urlencode

from richtfest_lab.clients.web import basic
from richtfest_lab.errors import LabError

ROOT = "/remote.php/dav"
CALENDAR = """<x:mkcalendar xmlns:x="urn:ietf:params:xml:ns:caldav" xmlns:d="DAV:"><d:set><d:prop><d:displayname>{name}</d:displayname>
<x:supported-calendar-component-set><x:comp name="VTODO"/><x:comp name="VEVENT"/></x:supported-calendar-component-set>
</d:prop></d:set></x:mkcalendar>"""
ITEM = (
    "BEGIN:VCALENDAR\r\nVERSION:2.0\r\nPRODID:-//Richtfest//lab//EN\r\nBEGIN:{kind}\r\nUID:{uid}\r\nDTSTAMP:20260101T000000Z\r\n"
    "DTSTART:20260101T100000Z\r\nSUMMARY:{summary}\r\nEND:{kind}\r\nEND:VCALENDAR\r\n")
SHARE = """<o:share xmlns:o="http://owncloud.org/ns" xmlns:d="DAV:"><o:set>
<d:href>principal:principals/users/{user}</d:href></o:set></o:share>"""
THERE_ALREADY = 405  # MKCALENDAR, RFC 4791 5.3.1


def login_page_admits(site, user, password):
    """The form takes another path through Nextcloud than a client's Basic authentication."""
    page = site.ask("GET", "/index.php/login")
    cookies = dict(line.split(";")[0].split("=", 1) for line in page.headers.get_all("Set-Cookie"))
    token = html.unescape(re.search(r'data-requesttoken="([^"]+)"', page.text)[1])
    reply = site.ask("POST", "/index.php/login", urlencode({"user": user, "password": password, "requesttoken": token}),
                     {"Cookie": "; ".join(map("=".join, cookies.items())), "Origin": f"https://{site.name}",
                      "Content-Type": "application/x-www-form-urlencoded"})
    return reply.status == 303 and "/login" not in reply.headers["Location"]


class Dav:
    """A person's files and calendars."""

    def __init__(self, site, user, password):
        self._site, self.user = site, user
        self._headers = basic(user, password)

    def _ask(self, method, path, body=None, kind="application/octet-stream", fine=()):
        page = self._site.ask(method, f"{ROOT}/{path}", body, {**self._headers, "Content-Type": kind})
        if page.status >= 400 and page.status not in fine:
            raise LabError(f"{method} {path}: status {page.status}: {page.text[:300]}")
        return page

    def save_if_unchanged(self, name, content):
        """As an editor does: reads the file compressed, and writes it with that ETag. Returns the status."""
        path = f"{ROOT}/files/{self.user}/{name}"
        self.upload(name, content)
        tag = self._site.ask("GET", path, None, self._headers | {"Accept-Encoding": "gzip"}).headers["ETag"]
        return self._site.ask("PUT", path, content, self._headers | {"If-Match": tag}).status

    def ocs(self, endpoint, **form):
        """The data of an OCS request; a POST if there is a form."""
        headers = {**self._headers, "OCS-APIRequest": "true", "Content-Type": "application/x-www-form-urlencoded"}
        page = self._site.ask("POST" if form else "GET", f"/ocs/v2.php/{endpoint}?format=json", urlencode(form), headers)
        if page.status != 200:
            raise LabError(f"{endpoint}: status {page.status}: {page.text[:300]}")
        return page.json()["ocs"]["data"]

    def device(self):
        """The same person with a new app password, as a phone or a sync client has one."""
        return Dav(self._site, self.user, self.ocs("core/getapppassword")["apppassword"])

    def share(self, name, user):
        self.ocs("apps/files_sharing/api/v1/shares", path=f"/{name}", shareType=0, shareWith=user)

    def share_calendar(self, name, user):
        """That user finds it as NAME_shared_by_OWNER."""
        self._ask("POST", f"calendars/{self.user}/{name}/", SHARE.format(user=user), "application/xml")

    def may(self):
        """Whether the name and the password are taken: 207, or 401."""
        return self._site.ask("PROPFIND", f"{ROOT}/files/{self.user}/", None, {**self._headers, "Depth": "0"}).status == 207

    def listing(self, folder=""):
        """The paths of all files, as XML."""
        page = self._site.ask("PROPFIND", f"{ROOT}/files/{self.user}/{folder}", None,
                              {**self._headers, "Depth": "infinity"})
        if page.status != 207:
            raise LabError(f"PROPFIND: status {page.status}: {page.text[:300]}")
        return unquote(page.text)

    def search(self, term):
        """The files with that in their names."""
        return self._site.ask("GET", f"/ocs/v2.php/search/providers/files/search?format=json&term={term}", None,
                              {**self._headers, "OCS-APIRequest": "true"}).json()["ocs"]["data"]["entries"]

    def own(self):
        """With the user's name in Nextcloud, which differs from the login after a rename or for a reused name."""
        self.user = self.ocs("cloud/user")["id"]
        return self

    def upload(self, name, content):
        """Writes a file."""
        self._ask("PUT", f"files/{self.user}/{name}", content)

    def status(self, method, name, body=None, to=None, area="files", **headers):
        """Of any request for a file. `to` is the target of a COPY or MOVE."""
        headers |= self._headers | ({"Destination": f"{ROOT}/files/{self.user}/{to}"} if to else {})
        page = self._site.ask(method, f"{ROOT}/{area}/{self.user}/{name}", body, headers)
        print(method, name, page.status, page.text[-300:])
        return page.status

    def download(self, name):
        """Reads it back."""
        return self._ask("GET", f"files/{self.user}/{name}").body

    def remove(self, name):
        """And away."""
        self._ask("DELETE", f"files/{self.user}/{name}")

    def make_calendar(self, name):
        """For events and tasks."""
        self._ask("MKCALENDAR", f"calendars/{self.user}/{name}/", CALENDAR.format(name=name), "application/xml", (THERE_ALREADY,))

    def write_item(self, calendar, kind, uid, summary):
        """A VEVENT or a VTODO."""
        text = ITEM.format(kind=kind, uid=uid, summary=summary)
        self._ask("PUT", f"calendars/{self.user}/{calendar}/{uid}.ics", text, "text/calendar")

    def read_item(self, calendar, uid):
        """Its text."""
        return self._ask("GET", f"calendars/{self.user}/{calendar}/{uid}.ics").text

    def remove_item(self, calendar, uid):
        """And away."""
        self._ask("DELETE", f"calendars/{self.user}/{calendar}/{uid}.ics")
