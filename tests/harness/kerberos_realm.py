"""A realm of Kerberos in a directory, with Debian's KDC. It needs neither root nor files of the system."""

import os
import pathlib
import socket
import subprocess

from processes import free_ports, wait_until

#: The programs of Debian's packages krb5-kdc and krb5-admin-server; ./dev unpacks them.
PROGRAMS = pathlib.Path(os.environ.get("QUORATE_PEER_KERBEROS", "/"))


def is_there():
    return (PROGRAMS / "usr/sbin/krb5kdc").exists() and (PROGRAMS / "usr/sbin/kadmin.local").exists()


class Realm:
    """The realm TEST. Programs belong to it that run with `environment`."""

    def __init__(self, folder):
        self.folder = folder
        folder.mkdir()
        [port] = free_ports(1)
        plugins = next(PROGRAMS.glob("usr/lib/*/krb5/plugins/kdb"))
        self.config = folder / "krb5.conf"
        self.config.write_text(f"""[libdefaults]
default_realm = TEST
dns_canonicalize_hostname = false
dns_lookup_kdc = false
dns_lookup_realm = false
udp_preference_limit = 1
[realms]
TEST = {{
  kdc = 127.0.0.1:{port}
}}
""")
        (folder / "kdc.conf").write_text(f"""[kdcdefaults]
kdc_listen = ""
kdc_tcp_listen = 127.0.0.1:{port}
[realms]
TEST = {{
  database_module = files
  key_stash_file = {folder}/stash
}}
[dbmodules]
db_module_dir = {plugins}
files = {{
  db_library = db2
  database_name = {folder}/principals
}}
[logging]
default = FILE:{folder}/log
""")
        self.environment = {**os.environ, "KRB5_CONFIG": str(self.config), "KRB5_KDC_PROFILE": str(folder / "kdc.conf"),
                            "KRB5RCACHEDIR": str(folder)}
        self.run("kdb5_util", "create", "-s", "-P", "master")
        self.process = subprocess.Popen([PROGRAMS / "usr/sbin/krb5kdc", "-n"], env=self.environment, stdout=subprocess.DEVNULL)
        try:
            wait_until(lambda: self.answers(port), "the KDC answers")
        except BaseException:
            self.end()
            raise

    def answers(self, port):
        assert self.process.poll() is None, (self.folder / "log").read_text()
        with socket.socket() as link:
            return link.connect_ex(("127.0.0.1", port)) == 0

    def run(self, program, *arguments):
        done = subprocess.run([PROGRAMS / "usr/sbin" / program, *arguments], env=self.environment, capture_output=True, text=True)
        assert done.returncode == 0, done.stdout + done.stderr

    def add(self, principal):
        """Returns a keytab with the key of the new principal."""
        path = self.folder / f"{principal.replace('/', '-')}.keytab"
        self.run("kadmin.local", "addprinc", "-randkey", principal)
        self.run("kadmin.local", "ktadd", "-k", str(path), principal)
        return path

    def end(self):
        self.process.kill()
        self.process.wait()
