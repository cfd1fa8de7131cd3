"""Certificates for a test, signed by OpenSSL's command line in a folder of the test's own."""

import os
import ssl

from .commands import run_program
from .report import need

NAMES = "subjectAltName=DNS:localhost,IP:127.0.0.1"


class Authority:
    """Its own certificate is `NAME.pem` in the folder. It signs a certificate for each name in `signs`."""

    def __init__(self, folder, name="authority", asks_clients=True, signs=()):
        need("openssl")
        self.folder, self.name, self.asks_clients = folder, name, asks_clients
        self._openssl("req", "-x509", *self._key(name), "-days", "30", "-out", f"{name}.pem", "-subj", f"/CN={name}")
        for certificate in signs:
            self.sign(certificate)

    def file(self, name):
        return os.path.join(self.folder, name)

    @property
    def path(self):
        return self.file(f"{self.name}.pem")

    @property
    def flags(self):
        """Of a server of etcd's clients with the certificate `server`, which may want to see theirs."""
        own = [f"--cert-file={self.file('server.pem')}", f"--key-file={self.file('server.key')}"]
        return own + ([f"--trusted-ca-file={self.path}", "--client-cert-auth"] if self.asks_clients else [])

    @property
    def peer_flags(self):
        """Of a member with the certificate `member` that lets others of this authority in."""
        return [f"--peer-cert-file={self.file('member.pem')}", f"--peer-key-file={self.file('member.key')}",
                f"--peer-trusted-ca-file={self.path}", "--peer-client-cert-auth"]

    def listener_flags(self, listener, ca=None):
        """The flags for mTLS on the listener with that prefix, with the certificate `server`."""
        return [f"--{listener}-cert-file={self.file('server.pem')}", f"--{listener}-key-file={self.file('server.key')}",
                f"--{listener}-ca-file={ca or self.path}"]

    def client_flags(self, name):
        """The flags of curl or of a Synod command with the certificate of that name."""
        return ["--cacert", self.path, "--cert", self.file(f"{name}.pem"), "--key", self.file(f"{name}.key")]

    def server_context(self, name="server"):
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(self.file(f"{name}.pem"), self.file(f"{name}.key"))
        return context

    def environment(self, name="client"):
        """Of an etcdctl with the certificate of that name."""
        return {"ETCDCTL_CACERT": self.path, "ETCDCTL_CERT": self.file(f"{name}.pem"),
                "ETCDCTL_KEY": self.file(f"{name}.key")}

    def context(self, name=None):
        """Of a client who trusts this authority, with the certificate of that name."""
        context = ssl.create_default_context(cafile=self.path)
        if name and self.asks_clients:
            context.load_cert_chain(self.file(f"{name}.pem"), self.file(f"{name}.key"))
        return context

    def revoke(self, *names):
        """The path of a list with these certificates."""
        with open(self.file("revocations.conf"), "w") as file:
            file.write(f"[ca]\ndefault_ca=own\n[own]\ndatabase={self.file('index')}\ndefault_md=sha256\n"
                       "default_crl_days=9\n")
        open(self.file("index"), "w").close()
        keys = ["-config", "revocations.conf", "-cert", f"{self.name}.pem", "-keyfile", f"{self.name}.key"]
        for name in names:
            self._openssl("ca", *keys, "-revoke", f"{name}.pem")
        self._openssl("ca", *keys, "-gencrl", "-out", "revoked.pem")
        return self.file("revoked.pem")

    def sign(self, name, subject=None, days=30, names=NAMES):
        """(path of the certificate, path of the key); `NAME.both.pem` has both. With less than no days it has expired."""
        self._openssl("req", *self._key(name), "-out", "request", "-subj", subject or f"/CN={name}", "-utf8")
        with open(os.path.join(self.folder, "names"), "w") as file:
            file.write(names)
        self._openssl(
            "x509", "-req", "-in", "request", "-CA", f"{self.name}.pem", "-CAkey", f"{self.name}.key", "-CAcreateserial",
            "-days", str(days), "-extfile", "names", "-out", f"{name}.pem")
        paths = [self.file(f"{name}.{end}") for end in ("pem", "key")]
        both = self.file(f"{name}.both.pem")
        # In one go: whoever reads it has the old or the new.
        with open(f"{both}.new", "w") as file:
            file.writelines(open(path).read() for path in paths)
        os.replace(f"{both}.new", both)
        return paths

    @staticmethod
    def _key(name):
        return ["-newkey", "rsa:2048", "-nodes", "-keyout", f"{name}.key"]

    def _openssl(self, *arguments):
        run_program("openssl", *arguments, cwd=self.folder, code=0)


class OwnCertificate:
    """Of a server that makes one itself, for which nobody vouches."""

    flags = ["--auto-tls"]
    peer_flags = ["--peer-auto-tls"]

    @staticmethod
    def environment(name=None):
        return {"ETCDCTL_INSECURE_TRANSPORT": "false", "ETCDCTL_INSECURE_SKIP_TLS_VERIFY": "true"}

    @staticmethod
    def context(name=None):
        context = ssl.create_default_context()
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        return context
