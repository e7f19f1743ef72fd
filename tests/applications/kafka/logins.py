"""How Kafka's brokers prove to Quorate who they are: with Kerberos or DIGEST-MD5, as at a secured ZooKeeper."""

from kerberos_realm import Realm

DIGEST = "org.apache.zookeeper.server.auth.DigestLoginModule required"
KERBEROS = "com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true storeKey=true useTicketCache=false"


class Login:
    """All brokers are the user `kafka` for the servers. `settings`: of zoo.cfg."""

    settings = ""

    def __init__(self, folder):
        self.folder = folder
        folder.mkdir()

    def flags(self, name, section):
        """Java's flags for a program that logs in with this section of a JAAS file."""
        path = self.folder / f"{name}.jaas"
        path.write_text(section)
        return [f"-Djava.security.auth.login.config={path}"]

    def protect(self, tree):
        """The cluster of this tree, which has not started yet, will have the files of a ZooKeeper with these logins."""
        (self.folder / "zoo.cfg").write_text(f"dataDir={self.folder}\nclientPort=2181\n{self.settings}")
        flags = " ".join(self.server_flags())
        for node in tree.cluster.nodes:
            node.extra_flags.append(f"--zookeeper-config={self.folder}/zoo.cfg")
            node.environment["SERVER_JVMFLAGS"] = flags

    def close(self):
        pass


class Digest(Login):
    """One password for all brokers."""

    def server_flags(self):
        return self.flags("server", f'Server {{ {DIGEST} user_kafka="secret"; }};\n')

    def broker_flags(self, number):
        return self.flags(f"broker{number}", f'Client {{ {DIGEST} username="kafka" password="secret"; }};\n')


class Kerberos(Login):
    """Each broker has a principal of its own: kafka/broker1@TEST and so on. So the servers must leave out the hosts."""

    settings = "kerberos.removeHostFromPrincipal=true\nkerberos.removeRealmFromPrincipal=true\n"

    def __init__(self, folder):
        super().__init__(folder)
        self._realm = Realm(folder / "realm")

    def flags(self, name, section):
        return [*super().flags(name, section), f"-Djava.security.krb5.conf={self._realm.config}"]

    def server_flags(self):
        return self.flags("server", self._section("Server", "zookeeper/127.0.0.1"))

    def broker_flags(self, number):
        return [*self.flags(f"broker{number}", self._section("Client", f"kafka/broker{number}")),
                "-Dzookeeper.server.principal=zookeeper/127.0.0.1@TEST"]

    def _section(self, name, principal):
        return f'{name} {{ {KERBEROS} keyTab="{self._realm.add(principal)}" principal="{principal}@TEST"; }};\n'

    def close(self):
        self._realm.end()


LOGINS = {"digest": Digest, "kerberos": Kerberos}
