# SPDX-License-Identifier: GPL-3.0-or-later
"""The keytab of the rehearsal's terminal server gets a wrong key version."""

# A keytab is two bytes of format, then entries with their length in front and their key version at the end.
RAISE_KEY_VERSIONS = """data, at = bytearray(open(keytab.PATH, 'rb').read()), 2
while at < len(data):
    length = int.from_bytes(data[at:at + 4], signed=True)
    at += 4 + abs(length)
    data[at - 1] += 50 * (length > 0)
open(keytab.PATH, 'wb').write(data)
"""


def repair_the_keytab(node, office, folder):
    def in_python(code):
        return node.in_guest("ts1", "python3", "-c", "import sys; sys.path.insert(0, '/usr/lib/richtfest')\n"
                             f"import guest, keytab; domain = guest.public()['directory']\n{code}").stdout.strip()

    assert in_python("print(keytab.has_current_key(domain))") == "True"
    in_python(RAISE_KEY_VERSIONS)
    assert in_python("print(keytab.has_current_key(domain))") == "False"
    in_python("keytab.repair(domain)")
    assert in_python("print(keytab.has_current_key(domain))") == "True"
    with office.desktop(folder):
        pass
