# SPDX-License-Identifier: GPL-3.0-or-later
"""Reads a share of the old server with Samba's client library. No request asks for the right to change anything."""
import contextlib
import functools
import struct
import sys
from collections.abc import Iterator
from typing import Any, NamedTuple

import samba
from samba import credentials, ntstatus, param
from samba.dcerpc import lsa, security, srvsvc
from samba.ndr import ndr_pack
from samba.samba3 import libsmb_samba_internal as libsmb
from samba.samba3 import param as client_param

sys.path.insert(0, "/usr/lib/richtfest")
from account_hook import Refused

Error = samba.NTSTATUSError
DIRECTORY, REPARSE_POINT, ENCRYPTED = 0x10, 0x400, 0x4000
NAME_SURROGATE, DFS_LINK = 0x20000000, 0x8000000A  # reparse tags; a deduplicated file has another one
READ_ACCESS = 0x20081  # the data, the attributes and the ACL
SHARE_READ, SHARE_WRITE, SHARE_DELETE = 1, 2, 4
BACKUP_INTENT = 0x4000
OWNER_GROUP_DACL = 7
STREAM_INFORMATION = 22
UNIX_SERVER, ACCESS_BASED = 0x800, 0x800
CHUNK = 4 << 20
TIMEOUT_MS = 120000
LOOKUP_MAX = 500
LOST = ("CONNECTION_DISCONNECTED", "CONNECTION_RESET", "CONNECTION_ABORTED", "IO_TIMEOUT", "END_OF_FILE",
        "NETWORK_NAME_DELETED", "USER_SESSION_DELETED", "NETWORK_SESSION_EXPIRED", "PIPE_BROKEN", "HOST_UNREACHABLE")
REASONS = {"SHARING_VIOLATION": "locked: a program has it open",
           "FILE_LOCK_CONFLICT": "locked: a program has it open",
           "ACCESS_DENIED": "unreadable: the old server denies access; give the user the right to read it there",
           "OBJECT_NAME_INVALID": "unreadable: the old server cannot open that name; rename it on the server's disk",
           "OBJECT_NAME_NOT_FOUND": "unreadable: it was just deleted, or the old server cannot open that name",
           "OBJECT_PATH_NOT_FOUND": "unreadable: it was just deleted, or the old server cannot open that name"}
HINTS = {"LOGON_FAILURE": "the user name or password is wrong; write the user as DOMAIN\\NAME",
         "BAD_NETWORK_NAME": "the server has no such share",
         "ACCESS_DENIED": "the user may not open this share",
         "NOT_FOUND": "the guest cannot resolve the server's name; use its IP address",
         "INVALID_PARAMETER": "the guest cannot resolve the server's name; use its IP address",
         "UNSUCCESSFUL": "the guest cannot resolve the server's name; use its IP address",
         "INVALID_NETWORK_RESPONSE": "the server may offer only SMB 1; enable SMB 2 there",
         "CONNECTION_DISCONNECTED": "the server may offer only SMB 1; enable SMB 2 there",
         "CONNECTION_RESET": "the server may offer only SMB 1; enable SMB 2 there",
         "NTLM_BLOCKED": "the server refuses NTLM; allow it for the import"}


@functools.cache
def status_names() -> dict[int, str]:
    return {value: name.removeprefix("NT_STATUS_") for name, value in vars(ntstatus).items()
            if name.startswith("NT_STATUS_")}


def status_of(error: Exception) -> str:
    return status_names().get(error.args[0], str(error.args[0]))


def reason(error: Exception) -> str:
    return REASONS.get(status_of(error), f"unreadable: NT_STATUS_{status_of(error)}")


class Listed(NamedTuple):
    name: str
    attributes: int
    size: int
    mtime: int  # in whole seconds
    is_link: bool

    @property
    def is_folder(self) -> bool:
        return bool(self.attributes & DIRECTORY)


def stream_sizes(data: bytes) -> dict[str, int]:
    """[MS-FSCC] 2.4.43, without the file's own contents."""
    found, offset = {}, 0
    while offset < len(data):
        following, length, size = struct.unpack_from("<IIq", data, offset)
        name = data[offset + 24:offset + 24 + length].decode("utf-16-le", "replace")
        if name := name.removeprefix(":").removesuffix(":$DATA"):
            found[name] = size
        offset = offset + following if following else len(data)
    return found


class File:
    """An open file or folder. Its times count units of 100 ns from 1601."""

    def __init__(self, connection: Any, path: str, is_folder: bool) -> None:
        self.connection, self.path = connection, path
        # Without SHARE_WRITE, the server refuses a file that a program is changing.
        rights = {"DesiredAccess": READ_ACCESS, "ShareAccess": SHARE_READ | SHARE_DELETE | SHARE_WRITE * is_folder}
        try:
            self.handle, details, _ = connection.create_ex(path, **rights, CreateOptions=BACKUP_INTENT)
        except Error as why:
            if status_of(why) != "NOT_SUPPORTED":  # by some of Samba's modules
                raise
            self.handle, details, _ = connection.create_ex(path, **rights)
        self.size: int = 0 if is_folder else details["end_of_file"]
        self.attributes: int = details["file_attributes"]
        self.created: int = details["creation_time"]
        self.accessed: int = details["last_access_time"]
        self.modified: int = details["last_write_time"]

    def __enter__(self) -> "File":
        return self

    def __exit__(self, _: object, error: BaseException | None, __: object) -> None:
        if not (isinstance(error, Error) and status_of(error) in LOST):
            self.connection.close(self.handle)

    def descriptor(self) -> bytes:
        return bytes(ndr_pack(self.connection.get_sd(self.handle, OWNER_GROUP_DACL)))

    def chunks(self) -> Iterator[bytes]:
        offset = 0
        while offset < self.size:
            if not (chunk := self.connection.read(self.handle, offset, min(CHUNK, self.size - offset))):
                raise Error(ntstatus.NT_STATUS_FILE_LOCK_CONFLICT, "the file has shrunk")
            offset += len(chunk)
            yield chunk

    def streams(self) -> dict[str, int]:
        try:
            return stream_sizes(self.connection.qfileinfo(self.handle, STREAM_INFORMATION))
        except Error as why:
            if status_of(why) in ("NOT_SUPPORTED", "NOT_IMPLEMENTED", "INVALID_PARAMETER", "INVALID_INFO_CLASS"):
                return {}
            raise

    def stream(self, name: str) -> bytes:
        with File(self.connection, f"{self.path}:{name}", False) as stream:
            return b"".join(stream.chunks())


class Source:
    """Connects at its first use. Call disconnect() before a fork."""

    def __init__(self, host: str, share: str, user: str, password: str) -> None:
        self.host, self.share = host, share
        # This guest's own configuration would bring in the new domain.
        client_param.get_context().load("/dev/null")
        self.parameters, self.credentials = param.LoadParm(), credentials.Credentials()
        self.parameters.load("/dev/null")
        self.credentials.set_conf(self.parameters)
        self.credentials.set_domain("")
        self.credentials.parse_string(user)
        self.credentials.set_password(password)
        self.credentials.set_workstation("RICHTFEST")
        self.credentials.set_kerberos_state(credentials.DONT_USE_KERBEROS)  # the old domain's KDC is out of reach

    @functools.cached_property
    def connection(self) -> Any:
        connection = libsmb.Conn(self.host, self.share, self.parameters, self.credentials)
        connection.settimeout(TIMEOUT_MS)
        return connection

    @functools.cached_property
    def policy(self) -> tuple[Any, Any]:
        pipe = lsa.lsarpc(f"ncacn_np:{self.host}", self.parameters, self.credentials)
        attributes = lsa.ObjectAttribute()
        attributes.sec_qos = lsa.QosInfo()
        return pipe, pipe.OpenPolicy2("", attributes, security.SEC_FLAG_MAXIMUM_ALLOWED)

    @functools.cached_property
    def service(self) -> Any:
        return srvsvc.srvsvc(f"ncacn_np:{self.host}", self.parameters, self.credentials)

    def disconnect(self) -> None:
        for name in ("connection", "policy", "service"):
            vars(self).pop(name, None)

    def check(self, path: str) -> None:
        """Raises Refused unless `path` is a folder with contents."""
        place = "\\".join(filter(None, (f"\\\\{self.host}", self.share, path)))
        try:
            if not self.listing(path):  # its disk may not be mounted, and a later run would remove everything
                raise Refused(f"{place} is empty")
        except Error as why:
            hint = HINTS.get(status := status_of(why), why.args[1].rstrip("."))
            raise Refused(f"cannot open {place}: {hint} (NT_STATUS_{status})") from None

    def listing(self, path: str) -> list[Listed]:
        try:
            found = self.connection.list(path)
        except Error as why:
            if status_of(why) == "NO_SUCH_FILE":  # the root of an empty volume has no "."
                return []
            raise
        return [Listed(one["name"], one["attrib"], 0 if one["attrib"] & DIRECTORY else one["size"], one["mtime"],
                       bool(one["attrib"] & REPARSE_POINT and
                            (one["reparse_tag"] & NAME_SURROGATE or one["reparse_tag"] == DFS_LINK)))
                for one in found]

    def open(self, path: str, is_folder: bool) -> File:
        return File(self.connection, path, is_folder)

    def check_absent(self, path: str) -> None:
        """Raises Error if it exists, but the user may not read it."""
        try:
            with self.open(path, True):
                return
        except Error as why:
            if status_of(why) in ("ACCESS_DENIED", *LOST):
                raise

    def identity(self) -> str:
        """The server's SID, which is the same under all its names and addresses."""
        pipe, handle = self.policy
        return str(pipe.QueryInfoPolicy(handle, lsa.LSA_POLICY_INFO_ACCOUNT_DOMAIN).sid)

    def is_unix(self) -> bool:
        return bool(self.service.NetSrvGetInfo(None, 101).server_type & UNIX_SERVER)

    def share_descriptor(self) -> bytes | None:
        """Empty if the share has no ACL; None if the user may not read it."""
        try:
            descriptor = self.service.NetShareGetInfo(None, self.share, 502).sd_buf.sd
        except samba.WERRORError:
            return None
        return bytes(ndr_pack(descriptor)) if descriptor else b""

    def hides_unreadable(self) -> bool:
        """Access-based enumeration. Samba does not report it."""
        with contextlib.suppress(samba.WERRORError):
            return bool(self.service.NetShareGetInfo(None, self.share, 1005).dfs_flags & ACCESS_BASED)
        return False

    def open_names(self) -> set[str] | None:
        """In lower case; None unless the user is an administrator. Windows may list a file's old time and size until
        the program closes it."""
        request = srvsvc.NetFileInfoCtr()
        request.level, request.ctr = 3, srvsvc.NetFileCtr3()
        try:
            found = self.service.NetFileEnum(None, None, None, request, 0xFFFFFFFF, None)[0].ctr.array
        except samba.WERRORError:
            return None
        return {one.path.replace("/", "\\").rpartition("\\")[2].lower() for one in found or []}

    def names(self, sids: list[str]) -> dict[str, tuple[str, bool]]:
        """DOMAIN\\NAME, and whether it is a user. Deleted accounts are left out."""
        found: dict[str, tuple[str, bool]] = {}
        for start in range(0, len(sids), LOOKUP_MAX):
            found |= self._look_up(sids[start:start + LOOKUP_MAX])
        return found

    def _look_up(self, sids: list[str]) -> dict[str, tuple[str, bool]]:
        (pipe, handle), request, pointers = self.policy, lsa.SidArray(), [lsa.SidPtr() for _ in sids]
        for pointer, sid in zip(pointers, sids, strict=True):
            pointer.sid = security.dom_sid(sid)
        request.num_sids, request.sids = len(pointers), pointers
        try:
            domains, names, _ = pipe.LookupSids(handle, request, lsa.TransNameArray(), 1, 0)
        except Error as why:
            if status_of(why) in LOST:
                raise
            return {}  # none is known, or the old domain controller is down
        return {sid: (f"{domains.domains[name.sid_index].name.string}\\{name.name.string}",
                      name.sid_type == lsa.SID_NAME_USER)
                for sid, name in zip(sids, names.names, strict=True)
                if name.sid_type in (lsa.SID_NAME_USER, lsa.SID_NAME_DOM_GRP, lsa.SID_NAME_ALIAS, lsa.SID_NAME_WKN_GRP)}
