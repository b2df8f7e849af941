# SPDX-License-Identifier: GPL-3.0-or-later
"""What web applications in guests want of Debian's Apache whatever their site is. Not in the site's own file: that stays as a guest has it, because people may have
changed it, and what is mended there reaches new guests only."""
import guest

CONF = "/etc/apache2/conf-enabled/richtfest.conf"  # read behind the modules' own files, before the sites
TEXT = """# Written by richtfest; changes are overwritten. A site may say otherwise.
# A file may come slowly, and stand still meanwhile: else one of which nothing came for seconds ends with status 408.
<IfModule reqtimeout_module>
    RequestReadTimeout header=0 body=0
</IfModule>
# With "-gzip" in its ETag, a WebDAV client would get a false conflict when it saves a text file.
<IfModule deflate_module>
    DeflateAlterETag NoChange
</IfModule>
"""


def patient():
    guest.put(CONF, TEXT, restart=True)
