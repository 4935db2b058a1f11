"""Starts RabbitMQ and Ceilometer's notification agent on loopback, and reads what they have got."""
import contextlib
import json
import os
import secrets
import signal
import subprocess
import sys
from pathlib import Path

import amqp
from deployment import Record, wait

HERE = Path(__file__).resolve().parent


class Program:
    """A process with a group of its own, so that a signal reaches its children too."""

    def __init__(self, log: Path, *command: str | Path) -> None:
        self.log, self.command = log, command
        self.process: subprocess.Popen[bytes] | None = None

    def start(self) -> None:
        with self.log.open("ab") as log:
            self.process = subprocess.Popen(self.command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True)

    def signal(self, number: int) -> None:
        assert self.process and self.process.poll() is None, f"{self.command[0]} has ended:\n{self.log.read_text()[-3000:]}"
        os.killpg(self.process.pid, number)

    def kill(self) -> None:
        if self.process:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(self.process.pid, signal.SIGKILL)
            self.process.wait()
        self.process = None


class Broker(Program):
    """It takes four ports. The last one speaks TLS."""

    def __init__(self, directory: Path, port: int) -> None:
        super().__init__(directory / "rabbitmq.log", HERE / "rabbitmq", directory, str(port))
        directory.mkdir()
        self.address, self.secure, self.ca = f"127.0.0.1:{port}", f"127.0.0.1:{port + 3}", directory / "cert.pem"
        self.password, self.password_file = secrets.token_hex(8), directory / "password"
        self.password_file.touch(0o600)
        self.password_file.write_text(self.password + "\n")
        self.url = f"rabbit://lab:{self.password}@{self.address}/"
        subprocess.run(["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=broker", "-addext", "subjectAltName=IP:127.0.0.1",
                        "-keyout", directory / "key.pem", "-out", self.ca], check=True, capture_output=True)

    def connect(self) -> amqp.Connection:
        self.signal(0)
        connection = amqp.Connection(self.address, "lab", self.password, connect_timeout=60, read_timeout=60)
        connection.connect()
        return connection

    def await_serving(self) -> None:
        wait("RabbitMQ serves", self.connect).close()

    def control(self, *arguments: str) -> None:
        subprocess.run([*self.command, *arguments], check=True, capture_output=True, timeout=120)

    def take(self, topic: str) -> list[Record]:
        """Empty the queue of a topic, and return its messages without their envelopes."""
        messages = []
        with self.connect() as connection, contextlib.suppress(amqp.NotFound):
            channel = connection.channel()
            while got := channel.basic_get(f"{topic}.info", no_ack=True):
                envelope = json.loads(got.body)
                assert envelope["oslo.version"] == "2.0" and got.content_type == "application/json", got
                messages.append(json.loads(envelope["oslo.message"]))
        return messages


class Ceilometer(Program):
    """It reads the topic notifications, and writes its samples into a file."""

    def __init__(self, directory: Path, broker: Broker) -> None:
        conf, self.file = directory / "ceilometer.conf", directory / "samples"
        main = "from ceilometer.cmd.agent_notification import main; main()"
        super().__init__(directory / "ceilometer.log", sys.executable, "-c", main, "--config-file", conf)
        pipeline = {"sources": [{"name": "all", "meters": ["*"], "sinks": ["file"]}], "sinks": [{"name": "file", "publishers": [f"file://{self.file}?json"]}]}
        (directory / "pipeline.yaml").write_text(json.dumps(pipeline))
        conf.write_text(f"[DEFAULT]\ntransport_url = {broker.url}\npipeline_cfg_file = {directory}/pipeline.yaml\n"
                        "[notification]\nworkers = 1\nbatch_size = 1\npipelines = meter\n[oslo_messaging_rabbit]\namqp_durable_queues = true\n")

    def samples(self) -> list[Record]:
        self.signal(0)
        return [json.loads(line) for line in self.file.read_text().splitlines(keepends=True) if line.endswith("\n")]
