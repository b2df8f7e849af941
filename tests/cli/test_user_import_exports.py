# SPDX-License-Identifier: GPL-3.0-or-later
"""`user import --print` on the exports of other products: what it reads, what it reports, and what it refuses."""
import base64
import datetime
import json
import resource
import struct
import subprocess

import pytest

from sandbox import PROGRAM

ANNA = {"name": "anna", "given": "Anna", "surname": "Muster"}
MAIL = {"mail": "anna@kunde.example"}
SOON = datetime.datetime.now(datetime.UTC).date() + datetime.timedelta(days=400)


def run(data, *words, **more):
    return subprocess.run([PROGRAM, "user", "import", "--print", *words, "-"], capture_output=True, check=False,
                          input=data.encode() if isinstance(data, str) else data, **more)


def read(data, *words):
    done = run(data, "--json", *words)
    assert done.stdout, done.stderr
    return json.loads(done.stdout)


def refusal(data, *words, status=1, **more):
    done = run(data, "--skip-invalid", *words, **more)
    assert (done.returncode, done.stdout) == (status, b"")
    return done.stderr.decode()


def messages(result, kind):
    return "\n".join(row["message"] for row in result[kind])


def groups(result):
    return {user["name"]: sorted(user.get("groups", [])) for user in result["users"]}


def person(name, *lines):
    return "\n".join([f"dn: uid={name},ou=people,dc=old", "objectClass: person", f"uid: {name}", *lines, "\n"])


def group(dn, *lines):
    return "\n".join([f"dn: {dn},dc=old", "objectClass: group", *lines, "\n"])


def sid(rid):
    return b"\1\5\0\0\0\0\0\5" + struct.pack("<5I", 21, 1, 2, 3, rid)


EXPORTS = {
    "microsoft 365": (ANNA | {"mail": "a+b@kunde.example"}, """\
Display name,User principal name,First name,Last name,Soft deletion time stamp,State,Block credential,Proxy addresses
A M,anna@kunde.example,Anna,Muster,,BY,False,smtp:x@kunde.example+SMTP:a+b@kunde.example+SIP:y@kunde.example
B,blocked@kunde.example,,,,,True,
D,deleted@kunde.example,,,2024-01-01 10:00:00Z,,False,
G,g_other.example#EXT#@kunde.example,,,,,False,
"""),
    "microsoft 365 in German": (ANNA | MAIL, """\
Anmeldeinformationen blockieren;Vorname;Nachname;Proxyadressen;Benutzerprinzipalname
FALSCH;Anna;Muster;SMTP:anna@kunde.example;anna@kunde.example
WAHR;;;;left@kunde.example
"""),
    "entra download": (ANNA | MAIL, """\
userPrincipalName,displayName,surname,mail,givenName,userType,accountEnabled
anna@kunde.example,A M,Muster,anna@kunde.example,Anna,Member,True
left@kunde.example,,,,,Member,False
visitor@kunde.example,,,,,Guest,True
"""),
    "entra template": (ANNA, """\
version:v1.0,,,,
Name [displayName] Erforderlich,Benutzername [userPrincipalName] Erforderlich,\
Anmeldung blockieren (Ja/Nein) [accountEnabled] Erforderlich,Vorname [givenName],Nachname [surname]
Example: A B,example@kunde.example,No,,
A M,anna@kunde.example,Nein,Anna,Muster
L,left@kunde.example,Ja,,
"""),
    "google": (ANNA | MAIL, """\
First Name [Required],Last Name [Required],Email Address [Required],Status [READ ONLY],Recovery Email,\
New Status [UPLOAD ONLY]
Anna,Muster,anna@kunde.example,Active,private@other.example,
L,L,left@kunde.example,Suspended,,
L,L,leaving@kunde.example,Active,,Archived
"""),
    "gam": (ANNA | MAIL, "primaryEmail,name.givenName,name.familyName,suspended\n"
                         "anna@kunde.example,Anna,Muster,False\nleft@kunde.example,,,True\n"),
    "ucs report": (ANNA, """\
Benutzername\tNachname\tVorname\tGruppen\tDeaktiviert\tGesperrt\tKontoablaufdatum\tPasswortablaufdatum\tE-Mail-Adresse
anna\tMuster\tAnna\tkeine Gruppen\tNein\tNein\tnicht gesetzt\t2020-01-01\tKeine
left\tL\t\tDomain Users\t1\t0\tnicht gesetzt\t\tKeine
expired\tL\t\tDomain Users\t0\t0\t2020-01-01\t\tKeine
join-backup\tL\t\tBackup Join\t0\t0\t\t\tKeine
"""),
    "udm": (ANNA | MAIL | {"groups": ["office"]}, """\

DN: uid=anna,cn=users,dc=old
  disabled: 0
  e-mail: private@other.example
  firstname: Anna
  groups: cn=office,cn=groups,dc=old
  lastname: Muster
  mailPrimaryAddress: anna@kunde.example
  primaryGroup: cn=Domain Users,cn=groups,dc=old
  userexpiry: None
  username: anna

DN: uid=left,cn=users,dc=old
  disabled: 1
  firstname: None
  username: left
"""),
    "ucs ldif": ({"name": "anna"} | MAIL, person("anna", "mailPrimaryAddress: anna@kunde.example")
                 + person("pc1$") + person("pc2", "sambaAcctFlags: [W  ]")
                 + person("reader", "univentionObjectType: users/ldap")),
    "nethserver without a header": ({"name": "anna", "surname": "Anna von Muster", "groups": ["a", "b"]},
                                    "anna,Anna von Muster,,,a|b,false,true,false\nleft,L,,,,true,false,false\n"),
    "titles and comments": (ANNA, 'Benutzer\n# 5" disks, user, mail\nLogin;Name;Vorname\n# left;L;L\nanna;Muster;Anna\n'
                                  "Login;Name;Vorname\n"),
}


@pytest.mark.parametrize("product", EXPORTS)
def test_exports(product):
    user, text = EXPORTS[product]
    result = read(text)
    assert (result["users"], result["problems"]) == ([user], [])


def test_the_report_names_each_column_and_each_line_left_out():
    text = "Staff\nLogin,uid,Email,Password,Expires\n" f"anna,7,anna@kunde.example,secret,{SOON}\n# note\n"
    result, printed = read(text), run(text).stderr.decode()
    assert [(one["column"], one["value"]) for one in result["columns"]] == [
        ("Login", "name"), ("Email", "mail"), ("Expires", "expires")]
    assert (result["ignored"], result["encoding"]) == (["uid", "Password"], "utf-8")
    assert [row["line"] for row in result["skipped"]] == [1, 4]
    for part in ("column 'Login' -> name", "left out: 'uid', 'Password'", "-:3: note: the expiry date of anna"):
        assert part in printed
    assert "secret" not in printed + json.dumps(result)


@pytest.mark.parametrize("column,stays,left", [
    ("Status", "Aktiv", "ausgeschieden"), ("IsActive", "1", "0"), ("Account disabled", "", "x"),
    ("Aktiv (ja/nein)", "ja", "inaktiv"), ("Aktiv", "", "nein"), ("locked", "false", "true"),
    ("Austritt", f"{SOON:%d.%m.%Y}", "31.12.21"), ("Gültig bis", "unbefristet", "2021-12-31"),
    ("AccountExpirationDate", f"{SOON:%m/%d/%Y} 12:00:00 AM", "3/4/2021 12:00:00 AM"),
    ("accountExpires", "9,22337E+18", "1,32539E+17"), ("accountExpires", "0", "132539328000000000"),
    ("sambaAcctFlags", "[UX ]", "[DU ]"), ("krb5KDCFlags", "126", "254"), ("shadowExpire", "-1", "1"),
    ("sambaKickoffTime", "2147483647", "1600000000"), ("krb5ValidEnd", f"{SOON:%Y%m%d}000000Z", "20210101000000Z"),
    ("pwdAccountLockedTime", "", "000001010000Z")])
def test_former_staff_are_skipped(column, stays, left):
    texts = [f"user;{column}\nstays;{stays}\nleft;{left}\n".encode("cp1252"),
             person("stays", f"{column}: {stays}") + person("left", f"{column}: {left}")]
    for result in map(read, texts):
        assert (result["users"], result["problems"]) == ([{"name": "stays"}], [])
        assert messages(result, "skipped").startswith("left is ")


@pytest.mark.parametrize("column,good,unclear", [
    ("Enabled", "yes", "maybe"), ("Aktiv", "x", ""), ("Status", "active", "1"), ("Disabled", "no", "soon"),
    ("Expires", "never", "44561"), ("Expires", "", "31.13.2021"), ("userAccountControl", "512", "NORMAL")])
def test_an_unclear_state_makes_the_row_invalid(column, good, unclear):
    text = f"user,{column}\ngood,{good}\nunclear,{unclear}\n"
    result = read(text)
    assert result["users"] == [{"name": "good"}] and f"column '{column}'" in messages(result, "problems")
    assert "ignore" not in messages(result, "problems")
    assert len(read(text, "--columns", f"ignore={column}")["users"]) == 2


@pytest.mark.parametrize("text,message,columns,users", [
    ("Username,Login\nanna,am\n", "'Username' and 'Login' disagree in line 2", "name=login", [{"name": "am"}]),
    ("user,Mail,Mail\nanna,x@kunde.example,anna@kunde.example\n", "disagree", "mail=3", [{"name": "anna"} | MAIL]),
    ("uid,Email\n1001,anna@kunde.example\n", "'uid' holds numbers", "name=Email", [{"name": "anna"} | MAIL]),
    ("Name,Email\nMuster,anna@kunde.example\n", "disagree", "surname=Name",
     [{"name": "anna", "surname": "Muster"} | MAIL]),
    ("Name,First name\nMuster,Anna\n", "'Name', 'First name'", "name=First name,given=First name", [ANNA]),
    ("Kürzel;Prénom;Nom\nanna;Anna;Muster\n", "--columns name=", "name=Kürzel, given=Prénom, surname=Nom", [ANNA]),
    ("anna\tAnna\tMuster\tsecret\n", "by its number", "name=1,given=2,surname=3", [ANNA]),
    ("Login,Stand\nanna,\nleft,gesperrt\n", "'enabled=Stand'", "enabled=Stand", [{"name": "anna"}]),
    ('Login,"Sperre, manuell"\nanna,nein\nleft,ja\n', "'disabled=Sperre  manuell'", "disabled=Sperre  manuell",
     [{"name": "anna"}]),
    ("dn: cn=anna,dc=old\nobjectClass: person\ncn: anna\n", "--columns name=", "name=cn", [{"name": "anna"}])])
def test_an_ambiguity_is_refused_until_the_column_is_named(text, message, columns, users):
    assert message in refusal(text) and "secret" not in refusal(text)
    assert read(text, "--columns", columns)["users"] == users


@pytest.mark.parametrize("text,user", [
    ("username,uid\nanna,1001\n", {"name": "anna"}),
    ("Konto,UserPrincipalName\nDE02,anna@kunde.example\n", {"name": "anna"}),
    ("Username,Login\nOLD\\Anna,anna@kunde.example\n", {"name": "anna"}),
    ("Name,First Name,Email\nMuster,Anna,anna@kunde.example\n", ANNA | MAIL),
    ("Name,First Name,Email\nAnna Muster,Anna,anna@kunde.example\n", ANNA | MAIL),
    ("Name,Email\nAnna Muster,anna@kunde.example\n", {"name": "anna", "surname": "Anna Muster"} | MAIL),
    ("Login,E-Mail (privat),E-Mail\nanna,x@other.example,\nb,,b@kunde.example\n", {"name": "anna"}),
    ("dn: uid=anna,dc=old\nuid: alias\nuid: anna\n", {"name": "anna"})])
def test_the_unambiguous_column_is_preferred(text, user):
    assert read(text)["users"][0] == user


@pytest.mark.parametrize("words,status,message", [
    (["--columns", "login=user"], 64, "VALUE=COLUMN"), (["--columns", "mail=a,mail=b"], 64, "two columns"),
    (["--columns", "name=user", "--columns=mail=upn"], 64, "once"), (["--encoding", "martian"], 64, "iconv --list"),
    (["--columns", "mail=Post"], 1, "no column 'Post'; the columns are 'user', 'upn'")])
def test_wrong_options(words, status, message):
    assert message in refusal("user,upn\nanna,anna@kunde.example\n", *words, status=status)


@pytest.mark.parametrize("name,encoding", [("Weiß", "cp850"), ("Jäger", "macintosh"), ("Dvořák", "windows-1250"),
                                           ("Kamiński", "windows-1250"), ("Yılmaz", "windows-1254"),
                                           ("Иванов", "windows-1251")])
def test_an_unclear_encoding_is_refused_until_it_is_named(name, encoding):
    data = f"user,surname\nx,{name}\n".encode(encoding)
    assert "--encoding" in refusal(data)
    result = read(data, "--encoding", encoding)
    assert (result["users"][0]["surname"], result["encoding"]) == (name, encoding)


def test_only_the_used_values_decide_the_encoding():
    assert read("user;sn;note\nx;Müller;„a“ „b“ „c“\n".encode("cp1252"))["users"][0]["surname"] == "Müller"
    assert read("user;sn\nx;Tomás\n".encode("cp1252"))["users"][0]["surname"] == "Tomás"
    mixed = read("user,sn\nx,Müller\n".encode() + "y,Jäger\n".encode("cp1252"))
    assert [user["surname"] for user in mixed["users"]] == ["Müller", "Jäger"] and "UTF-8" in messages(mixed, "notes")


@pytest.mark.parametrize("name", ["M?ller", "MÃ¼ller", "M\ufffdller", "WeiÃŸ"])
def test_a_name_that_is_already_garbled_is_invalid(name):
    assert "-Encoding UTF8" in messages(read(f"user,sn\nx,{name}\n"), "problems")


@pytest.mark.parametrize("separator", [",", ", ", " ", ";", "|", "\n"])
def test_joined_distinguished_names(separator):
    cell = separator.join(["CN=Sales,CN=Users,DC=old,DC=example", "CN=All staff,OU=A\\, B,DC=old,DC=example"])
    assert groups(read(f'user,MemberOf\nanna,"{cell}"\n')) == {"anna": ["All staff", "Sales"]}


def test_groups_in_tables():
    assert groups(read("user;Gruppe 1;Gruppe2;PrimaryGroup\nanna;a;b;CN=c,DC=old\n")) == {"anna": ["a", "b", "c"]}
    assert "semicolons" in messages(read('user,groups\nanna,"CN=a,CN=b"\n'), "problems")
    assert not read("user,groups\nanna,Role=Admin\n")["users"]
    csvde = f"""DN,objectClass,sAMAccountName,member,objectSid,primaryGroupID
"CN=A,DC=old",user,anna,,,1200
"CN=B,DC=old",user,bernd,,,513
"CN=S,DC=old",group,sales,"CN=A,DC=old;CN=B,DC=old",,
"CN=P,DC=old",group,primary,,X'{sid(1200).hex()}',
"""
    assert groups(read(csvde)) == {"anna": ["primary", "sales"], "bernd": ["sales"]}


def test_nested_primary_and_private_groups():
    result = read(person("anna", "gidNumber: 1") + person("bernd", "gidNumber: 2") + person("clara", "gidNumber: 3")
                  + group("cn=inner", "gidNumber: 1", "member: cn=outer,dc=old", "memberOf: cn=outer,dc=old")
                  + group("cn=outer", "member;range=0-1499: uid=clara,ou=people,dc=old", "member: uid=gone,dc=old")
                  + group("cn=bernd", "gidNumber: 2"))
    assert groups(result) == {"anna": ["inner", "outer"], "bernd": [], "clara": ["inner", "outer"]}
    for part in ("direct members of outer", "primary group 3 is left out", "group bernd is left out",
                 "only a part of a list", "some members of outer"):
        assert part in messages(result, "notes")


def test_two_groups_never_become_one():
    users = person("a", "memberOf: cn=Büro,ou=North,dc=old") + person("b", "memberOf: cn=BÜRO,ou=South,dc=old")
    result = read(users)
    assert not result["users"] and messages(result, "problems").count("would both become") == 2
    named = group("cn=Büro,ou=North", "sAMAccountName: north") + group("cn=Büro,ou=South", "sAMAccountName: south")
    assert groups(read(users + named)) == {"a": ["north"], "b": ["south"]}


def test_built_in_groups_of_other_languages():
    assert groups(read(person("de", "memberOf: CN=Domänen-Admins,CN=Users,dc=old"))) == {"de": ["Domain Admins"]}
    result = read(person("fr", "memberOf: CN=Admins du domaine,dc=old")
                  + person("plain", "memberOf: CN=Administratoren,OU=Shop,dc=old")
                  + group("CN=Admins du domaine", f"objectSid:: {base64.b64encode(sid(512)).decode()}",
                          "memberOf: CN=Administrateurs,CN=Builtin,dc=old")
                  + group("CN=Domänen-Benutzer,CN=Users", "memberOf: CN=staff,dc=old"))
    assert groups(result) == {"fr": ["Domain Admins", "staff"], "plain": ["Administratoren", "staff"]}
    assert "Domain Admins get administrative rights" in messages(result, "notes")


@pytest.mark.parametrize("end,message", [
    ("search: 2\nresult: 4 Size limit exceeded\n", "incomplete"), ("result: 3 Time limit exceeded\n", "incomplete"),
    ("Size limit exceeded (4)\n", "incomplete"), ("userAccountControl: 514\n", "belongs to no entry")])
def test_damaged_ldif_is_refused(end, message):
    assert message in refusal(person("anna") + end)


def test_the_end_of_ldapsearch_is_expected():
    text = "# extended LDIF\n\n" + person("anna")
    assert "incomplete" in messages(read(text), "notes")
    assert "incomplete" not in messages(read(text + "search: 2\nresult: 0 Success\n"), "notes")


@pytest.mark.parametrize("column,stays,left", [("Aktiv", "ja", "nein"), ("Austritt", "", "31.03.2020"),
                                               ("Remark", "new", "disabled"), ("userType", "Member", "Guest")])
def test_an_ignored_column_names_whom_it_would_skip(column, stays, left):
    notes = messages(read(f"Login,{column}\nstays,{stays}\nleft,{left}\n", "--columns", f"ignore={column}"), "notes")
    assert "left is imported, although" in notes and "stays" not in notes


@pytest.mark.parametrize("column,stays,left,value", [
    ("Employment", "active", "terminated", "enabled"), ("Ausgetreten", "nein", "ja", "disabled"),
    ("ibm-pwdAccountLocked", "FALSE", "TRUE", "disabled"), ("Sign-in allowed [accountEnabled]", "yes", "no", "enabled"),
    ("Bloquer [accountEnabled]", "no", "yes", "disabled"), ("Aktiv (0=ja 1=nein)", "0", "1", "disabled"),
    *((title, "", "31.03.2020", "expires")
      for title in ("Ausgetreten am", "Exit date", "Vertragsende", "Deaktiviert am", "Deleted At", "Contract end"))])
def test_a_doubtful_state_is_refused_beside_a_known_one(column, stays, left, value):
    for text in (f"Login,Locked,{column}\nstays,no,{stays}\nleft,no,{left}\n",
                 person("stays", "locked: no", f"{column}: {stays}") + person("left", f"{column}: {left}")):
        assert f"'{value}={column}'" in refusal(text)
        assert read(text, "--columns", f"{value}={column}")["users"] == [{"name": "stays"}]


def test_other_dates_and_flags_are_no_state():
    result = read("Login,Enabled,Birthday,PasswordExpired,LockedOut,Locker,Exit date,Remark\n"
                  f"anna,True,1990-01-01,True,True,12,{SOON},\nleft,False,,,,,2020-01-01,terminated\n")
    assert (result["users"], result["problems"]) == ([{"name": "anna"}], [])


@pytest.mark.parametrize("name,line,expected", [
    ("store", "sambaSID: S-1-5-21-1-2-3-544", ["store"]), ("store", "sambaSID: S-1-22-2-512", ["store"]),
    ("store", "sambaSID: S-1-5-21-7-8-9-512", ["store"]), ("store", "sambaSID: S-1-5-32-512", ["store"]),
    ("Administrators", "sambaSID: S-1-5-21-1-2-3-1200", []), ("Administrators", "groupType: 2", []),
    ("Administrateurs", "sambaSID: S-1-5-32-544", ["Administrators"])])
def test_only_a_built_in_group_grants_its_rights(name, line, expected):
    text = person("anna", "sambaSID: S-1-5-21-1-2-3-1105") + group(f"cn={name}", line, "memberUid: anna")
    assert groups(read(text)) == {"anna": expected}


@pytest.mark.parametrize("kind,expected", [(8, ["inner"]), (-2147483646, ["inner", "pay"])])
def test_a_distribution_list_passes_on_no_rights(kind, expected):
    text = person("anna") + group("cn=inner", f"groupType: {kind}", "memberUid: anna", "memberOf: cn=pay,dc=old")
    assert groups(read(text)) == {"anna": expected}


@pytest.mark.parametrize("title,value", [("Gruppe (Personal)", "ja"), ("E-Mail (Vorgesetzter)", "boss@kunde.example"),
                                         ("Email [manager]", "boss@kunde.example")])
def test_a_qualified_title_is_left_out(title, value):
    result = read(f"Login,{title}\nanna,{value}\n")
    assert result["users"] == [{"name": "anna"}] and title in messages(result, "notes")


@pytest.mark.parametrize("text,user", [
    ("name,given,surname\nanna,Anna,Muster\n", ANNA),
    ("name,given,mail\nAM,Anna,anna@kunde.example\n", {"name": "am", "given": "Anna"} | MAIL),
    ("Name,First name,Last name,Email\nam,Anna,Muster,anna@kunde.example\n", ANNA | MAIL | {"name": "am"}),
    ("name,mail\nam,anna@kunde.example\n", {"name": "am"} | MAIL),
    ("Login,Vorname,Name\nanna,Anna,Muster\nb,Peter,Peter Meier\n", ANNA),
    ("Login,mail,mailPrimaryAddress\nanna,anna@kunde.example,\nb,,b@kunde.example\n", {"name": "anna"} | MAIL),
    ("Number,Login\n#A12,anna\n#7,b\n", {"name": "anna"}),
    ("Login,Vorname,Nachname,Gruppen\nanna,Anna,Muster\n", ANNA),
    ('Login,Note\nanna,"first\nsecond, third"\n', {"name": "anna"})])
def test_what_released_versions_read_is_kept(text, user):
    assert read(text)["users"][0] == user


@pytest.mark.parametrize("text,names", [
    ("anna,A M,secret,a@kunde.example,user,false,true,\nb,B,secret,,user,false,true,\n", ["anna", "b"]),
    ("anna,A M,secret,a@kunde.example,g,,,\nb,B,secret,,user,false,false,false\n", ["anna", "b"]),
    ("anna,A M,secret,,g,,,\nb,B,secret,,,,,\n", ["anna", "b"]),
    ("anna,secret,Sales\nb,secret,Benutzer\nc,secret,Sales\n", None),
    ("anna,secret,user\nb,secret,admin\nc,secret,user\n", None), ("anna,secret,mail\n", None)])
def test_a_user_is_not_taken_for_the_header(text, names):
    done = run(text)
    assert b"secret" not in done.stdout + done.stderr
    assert (list(groups(read(text))) if done.returncode == 0 else None) == names


def test_the_unknown_titles_of_a_doubtful_header_are_not_printed():
    assert read("anna,secret,user\nb,secret,staff\n")["ignored"] == ["1", "2"]


@pytest.mark.parametrize("end", ["b;B\n", "b;B;B;Sal", "Former\n", "\nSumme;2;;;\n", "Headcount;2;;;\n", "b;B;B;ja;\n"])
def test_a_row_that_is_no_user_is_invalid(end):
    result = read("Login;Vorname;Nachname;Gruppen;Mail\nanna;Anna;Muster;;\n" + end)
    assert result["users"] == [ANNA] and len(result["problems"]) == 1


@pytest.mark.parametrize("end,message", [
    ("\nFormer\nLogin;Vorname;Note\nb;B;\n", "another table"), ("\nFormer;;\nb;B;\n", "another table"),
    ("Vorname;Login;Note\nB;b;\n", "another table"), ("Surname;Username;Email\nB;b;\n", "another table"),
    ('b;B;"24\nc;C;\nd;D;27"\n', "quotation mark in line 3"), ('b;B;"24\nc;"C";x;y\n', "quotation mark in line 3")])
def test_a_second_table_or_swallowed_rows_are_refused(end, message):
    assert message in refusal("Login;Vorname;Note\nanna;Anna;\n" + end)


def test_the_old_domains_service_accounts_are_skipped():
    result = read(person("MSOL_0123456789ab") + person("dns-dc1") + person("Sync_DC1_0123456789")
                  + person("sql", "servicePrincipalName: MSSQLSvc/db") + person("boss", "objectSid: S-1-5-21-1-2-3-500")
                  + person("anna", "givenName: Anna", "servicePrincipalName: HTTP/pc",
                           "objectSid: S-1-5-21-1-2-3-1500"))
    assert list(groups(result)) == ["anna"] and len(result["skipped"]) == 5


def test_a_removal_from_a_group_is_not_a_membership():
    result = read(person("anna") + "dn: cn=g,dc=old\nchangetype: modify\ndelete: member\nmember: anna\n")
    assert groups(result) == {"anna": []} and "changetype" in messages(result, "problems")


@pytest.mark.parametrize("make,message", [
    (lambda: "user\n" + "u\n" * 2_000_000, "more than 5000 users"),
    (lambda: "dn:a\n" * 3_000_000, "entries"),
    (lambda: "user," + "x" * 1_000_000 + "\n" + "u\n" * 5000, "longer than"),
    (lambda: person("a", *(f"a{n}: x" for n in range(500_000))), "attributes"),
    (lambda: "user,groups\na," + "g;" * 8_000_000, "too many"),
    (lambda: "".join(person(f"u{n}", "memberOf: cn=g,dc=old") for n in range(5000))
     + group("cn=g", *["memberOf: cn=h,dc=old"] * 1000), "too many"),
    (lambda: "user,groups\na," + ";".join(f"g{n}" for n in range(900_000)), "too many")], ids=range(7))
def test_limits_apply_before_the_file_is_in_memory(make, message):
    assert message in refusal(make(), preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_DATA, (256 << 20,) * 2))


def test_a_list_of_groups_holds_no_users():
    assert "--columns name=" in refusal("Group name,Email address,Members\nSales,sales@kunde.example,4\n")


def test_ignoring_a_state_is_not_offered():
    assert "ignore" not in refusal("Login,Bloquer (Oui/Non) [accountEnabled]\nanna,Non\nleft,Oui\n")


@pytest.mark.parametrize("column,stays,left", [
    *(("Exit date", "", date) for date in ("31-Mar-2024", "31-Mar-24", "last spring")),
    *((title, "", date) for title in ("Vertragsende", "Beschäftigt bis", "Aktiv bis")
      for date in ("31. März 2024", "Mär 24", "03/2024", "45382")),
    ("Departure date", "", "2024-03-31"), ("Former employee", "", "x"), ("Employed", "yes", "no"),
    ("Sign-in allowed", "True", "False"), ("Bemerkung", "neu", "seit 2024 ausgeschieden"),
    ("Bloquer les informations", "Faux", "Vrai"), ("Referentie blokkeren", "False", "True")])
def test_a_sign_of_leaving_refuses_the_file(column, stays, left):
    assert f"'{column}' may say in line 3" in refusal(f"Login;{column}\nstays;{stays}\nleft;{left}\n")


def test_lookalikes_are_no_sign_of_leaving():
    result = read("Login,Active Directory,ActiveSync,Annual leave,Department,Gender\nanna,no,no,27.5,2024,2\n")
    assert result["users"] == [{"name": "anna"}]


def test_the_report_says_if_nothing_tells_who_has_left():
    assert "everyone is imported" in messages(read("Login,Fort\nanna,ja\n"), "notes")
    assert "everyone is imported" not in messages(read("Login,Enabled\nanna,ja\n"), "notes")


def test_guests_are_skipped_whichever_column_is_the_name():
    text = "Mail,UserPrincipalName\nanna@kunde.example,anna@kunde.example\ng@b.example,g_b#EXT#@kunde.example\n"
    assert list(groups(read(text, "--columns", "name=Mail"))) == ["anna"]


@pytest.mark.parametrize("left", [
    person("left", "userPassword: {CRYPT}!$6$secret"), person("left", "userPassword: !{SSHA}secret"),
    person("left", "userPassword:: " + base64.b64encode(b"{crypt}!secret").decode()),
    *(person("left").replace("ou=people", folder)
      for folder in ("ou=Disabled Users", "cn=deleted users,cn=accounts", "OU=Ehemalige Mitarbeiter"))], ids=range(6))
def test_locked_and_filed_away_entries_are_skipped(left):
    text = person("anna", "userPassword: !secret").replace("ou=people", "ou=Disabled Care") + left
    assert list(groups(read(text))) == ["anna"]
    assert all(b"secret" not in done.stdout + done.stderr for done in (run(text), run(text, "--json")))


@pytest.mark.parametrize("tick", ["x", "X", "✓", "1"])
def test_a_tick_is_no_group(tick):
    result = read(f"Login;Gruppe 1;Gruppe 2\nanna;{tick};\nb;;{tick}\n")
    assert not result["users"] and "is no group" in messages(result, "problems")


def test_rooms_and_shared_mailboxes_are_skipped():
    text = "UPN,RecipientTypeDetails\nanna,UserMailbox\nr,RoomMailbox\ns,RemoteSharedMailbox\ng,GuestMailUser\n"
    assert list(groups(read(text))) == ["anna"]


def test_a_heading_without_a_gap():
    text = "Login;Vorname;Nachname\nanna;Anna;Muster\n{};;\nb;B;B\n"
    assert "line 3" in refusal(text.format("Ehemalige"))
    result = read(text.format("Lager"))
    assert "lager" in groups(result) and "line 3 has only a name" in messages(result, "notes")


@pytest.mark.parametrize("form", ["%d.%m.%Y %H:%M:%S", "%Y-%m-%d %I:%M:%S %p", "%Y-%m-%dT%H:%M:%S%z", "%Y%m%d%H%M%S%z"])
def test_the_time_of_an_expiry_counts(form):
    now, step = datetime.datetime.now().astimezone(), datetime.timedelta(minutes=10)
    assert list(groups(read(f"Login,Expires\nanna,{now + step:{form}}\nleft,{now - step:{form}}\n"))) == ["anna"]


@pytest.mark.parametrize("titles,values,name", [
    ("User ID,Email", "am", "am"), ("user_id,email", "am", "am"), ("User ID,Email", "1001", "anna"),
    ("User ID,UPN", "abcdefab-cdef-4bcd-8fab-cdefabcdef12", "anna"),
    ("Pre-Windows 2000 Logon Name,User Logon Name", "am", "am")])
def test_a_login_comes_before_the_address(titles, values, name):
    assert list(groups(read(f"{titles}\n{values},anna@kunde.example\n"))) == [name]


def test_a_status_about_something_else_says_how_to_proceed():
    assert "--columns 'ignore=Status'" in messages(read("Login,Status\nanna,Vollzeit\n"), "problems")


def test_a_cell_does_not_make_a_table_ldif():
    assert read('Login,Note\nanna,"old:\ndn: uid=anna"\n')["users"] == [{"name": "anna"}]
