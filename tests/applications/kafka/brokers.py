"""Kafka's brokers and tools as processes. Every Java program writes its log beside its data."""

import json
import subprocess
import threading

from processes import free_ports, wait_for

LOGGING = """log4j.rootLogger=INFO, out
log4j.appender.out=org.apache.log4j.ConsoleAppender
log4j.appender.out.target=System.err
log4j.appender.out.layout=org.apache.log4j.PatternLayout
log4j.appender.out.layout.ConversionPattern=%d %p %m (%c)%n
"""


class Kafka:
    """`size` brokers with their state at `hosts`, a connect string of ZooKeeper. With a `login`, only they may change it."""

    def __init__(self, directory, jars, hosts, size=3, login=None):
        self.directory = directory
        self._jars = jars
        self._hosts = hosts
        (directory / "log4j.properties").write_text(LOGGING)
        self.ports = free_ports(size)
        self.processes = {}
        self._flags = {number: login.broker_flags(number) if login else [] for number in range(1, size + 1)}
        for number, port in enumerate(self.ports, 1):
            (directory / f"broker{number}.properties").write_text("\n".join([
                f"broker.id={number}", f"listeners=PLAINTEXT://127.0.0.1:{port}", f"log.dirs={directory}/broker{number}",
                f"zookeeper.connect={hosts}", f"zookeeper.set.acl={'true' if login else 'false'}", "min.insync.replicas=2",
                "default.replication.factor=3", "offsets.topic.num.partitions=3", "group.initial.rebalance.delay.ms=0", ""]))

    def java(self, name, *arguments, output=subprocess.DEVNULL):
        with (self.directory / f"{name}.log").open("ab") as log:
            return subprocess.Popen(
                ["java", "-Xmx320m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1",
                 f"-Dlog4j.configuration=file:{self.directory}/log4j.properties", "-cp", f"{self._jars}/*", *arguments],
                stdin=subprocess.DEVNULL, stdout=output, stderr=log, text=True)

    def start(self, number):
        self.processes[number] = self.java(f"broker{number}", *self._flags[number], "kafka.Kafka",
                                           str(self.directory / f"broker{number}.properties"))

    def kill(self, number):
        self.processes[number].kill()
        self.processes[number].wait()

    def kill_all(self):
        for number in self.processes:
            self.kill(number)

    def servers(self):
        return ",".join(f"127.0.0.1:{port}" for port in self.ports)

    def create_topic(self, name):
        """Kafka's own command. It fails if the topic is not there within its time limit."""
        done = self.java("topics", "org.apache.kafka.tools.TopicCommand", "--bootstrap-server", self.servers(), "--create",
                         "--topic", name, "--partitions", "6", "--replication-factor", "3")
        assert done.wait() == 0, f"the topic {name} was not created: {self.directory}/topics.log"

    def set_acls(self, choice):
        """Kafka's own command. It gives all nodes to the brokers alone ("secure"), or to everybody ("unsecure")."""
        done = self.java("migrator", *self._flags[1], "kafka.admin.ZkSecurityMigrator", f"--zookeeper.acl={choice}",
                         f"--zookeeper.connect={self._hosts}")
        assert done.wait() == 0, f"the nodes have other access lists: {self.directory}/migrator.log"


class Tool:
    """One of Kafka's verifiable clients, which print an event of JSON a line. `values`: of the messages so far."""

    def __init__(self, process, event):
        self.process = process
        self.values = []
        self._event = event
        self._reader = threading.Thread(target=self._read)
        self._reader.start()

    def _read(self):
        for line in self.process.stdout:
            event = json.loads(line)
            if event["name"] == self._event:
                self.values.append(event["value"])

    def wait_for_more(self, count=100):
        """Waits until `count` more messages have come through."""
        begin = len(self.values)
        wait_for(lambda: len(self.values) >= begin + count, 120, f"{count} more of {self._event}")

    def stop(self):
        self.process.terminate()
        self.process.wait()
        self._reader.join()


def producer(kafka, topic):
    return Tool(kafka.java("producer", "org.apache.kafka.tools.VerifiableProducer", "--bootstrap-server", kafka.servers(),
                           "--topic", topic, "--acks", "-1", "--throughput", "300", output=subprocess.PIPE),
                "producer_send_success")


def consumer(kafka, topic):
    return Tool(kafka.java("consumer", "org.apache.kafka.tools.VerifiableConsumer", "--bootstrap-server", kafka.servers(),
                           "--topic", topic, "--group-id", "all", "--verbose", output=subprocess.PIPE), "record_data")
