"""Makes certificate authorities and certificates with openssl, as an operator does."""

import pathlib
import subprocess

import grpc

CONFIGURATION = """[req]
distinguished_name = subject
x509_extensions = extensions
[subject]
[extensions]
basicConstraints = critical,CA:{is_authority}
{more}
"""


def _make(directory, name, subject, is_authority, more, arguments, days=365):
    configuration = directory / f"{name}.cnf"
    configuration.write_text(CONFIGURATION.format(is_authority="TRUE" if is_authority else "FALSE", more=more))
    # Written beside and renamed, so that a running node never sees half a file.
    subprocess.run(
        ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", str(days),
         "-config", configuration, "-subj", subject, "-keyout", directory / f"{name}-key.new",
         "-out", directory / f"{name}.new", *arguments], check=True, capture_output=True)
    (directory / f"{name}-key.new").rename(directory / f"{name}-key.pem")
    (directory / f"{name}.new").rename(directory / f"{name}.pem")


class Authority:
    """NAME.pem and NAME-key.pem in `directory`, also for each certificate that it issues."""

    def __init__(self, directory, name="ca"):
        self.directory = pathlib.Path(directory)
        self.directory.mkdir(parents=True, exist_ok=True)
        self.name = name
        _make(self.directory, name, f"/CN={name}", True, "keyUsage = critical,keyCertSign,cRLSign", [])

    def path(self, name):
        return self.directory / f"{name}.pem"

    @property
    def text(self):
        return self.path(self.name).read_text()

    def issue(self, name, common_name, hosts="IP:127.0.0.1,IP:127.0.0.2,DNS:localhost", usage="", days=365):
        more = (f"subjectAltName = {hosts}\n" if hosts else "") + (f"extendedKeyUsage = {usage}" if usage else "")
        _make(self.directory, name, f"/O=test/CN={common_name}", False, more,
              ["-CA", self.path(self.name), "-CAkey", self.path(f"{self.name}-key")], days)

    def expire(self, name):
        """Replaces a certificate with one that has the same key and has expired."""
        request = subprocess.run(["openssl", "x509", "-x509toreq", "-copy_extensions", "copy", "-in", self.path(name),
                                  "-key", self.path(f"{name}-key")], check=True, capture_output=True).stdout
        subprocess.run(["openssl", "x509", "-req", "-copy_extensions", "copy", "-CA", self.path(self.name), "-CAkey", self.path(f"{self.name}-key"),
                        "-days", "-1", "-out", self.directory / f"{name}.new"], input=request, check=True, capture_output=True)
        (self.directory / f"{name}.new").rename(self.path(name))

    def issue_with_own_subject(self, name, hosts="IP:127.0.0.1,IP:127.0.0.2"):
        """As cfssl does when one request serves for both: nothing but the signature tells it from a self-signed one."""
        _make(self.directory, name, f"/CN={self.name}", False, f"subjectAltName = {hosts}\nauthorityKeyIdentifier = none",
              ["-CA", self.path(self.name), "-CAkey", self.path(f"{self.name}-key")])

    def credentials(self, name):
        """For grpcio: trusts this authority and shows the certificate `name`."""
        return grpc.ssl_channel_credentials(self.path(self.name).read_bytes(), self.path(f"{name}-key").read_bytes(),
                                            self.path(name).read_bytes())

    def flags(self, name, prefix=""):
        """etcd's flags for a side that shows the certificate `name` and asks for certificates."""
        return [f"--{prefix}cert-file={self.path(name)}", f"--{prefix}key-file={self.path(f'{name}-key')}",
                f"--{prefix}trusted-ca-file={self.path(self.name)}", f"--{prefix}client-cert-auth=true"]
