"""Makes a large Cinder quickly: its API makes one volume of each sort, and SQL copies their rows."""
import datetime
import json
import random
import sqlite3
import uuid
from pathlib import Path
from typing import Any

from cloud import Cloud
from users import A, User


def grow(cloud: Cloud, volumes: int) -> None:
    """Add volumes of the type gold, and stop Cinder. Of ten volumes, seven are attached, and two of those have a snapshot."""
    alice = User(cloud.cinder.url, A)
    idle, attached, saved = (alice.volume("one of many", "gold", metadata={"app": "shop", "tier": "db"}) for _ in range(3))
    alice.make("snapshot", volume_id=saved, name="one of many")
    alice.attach(attached)
    alice.attach(saved)
    cloud.stop_cinder()
    chance = random.Random(volumes)
    with cloud.database() as database:
        models = [Model(database, cloud.storage, volume) for volume in 3 * [idle] + 5 * [attached] + 2 * [saved]]
        for number in range(volumes):
            models[number % len(models)].copy(number, chance)


class Model:
    """A volume with all its rows and files."""

    def __init__(self, database: sqlite3.Connection, storage: Path, volume: str) -> None:
        self.database = database
        self.files = {str(path): path.stat().st_size for path in storage.glob(f"default/*/*{volume}*")}
        self.rows: list[tuple[str, dict[str, Any]]] = []
        for table in "volumes", "volume_metadata", "volume_admin_metadata", "volume_attachment", "snapshots":
            found = database.execute(f"SELECT * FROM {table} WHERE {'id' if table == 'volumes' else 'volume_id'} = ?", (volume,))
            self.rows += [(table, {column[0]: value for column, value in zip(found.description, row)}) for row in found]
        self.ids = [row["id"] for _, row in self.rows if isinstance(row["id"], str)]

    def copy(self, number: int, chance: random.Random) -> None:
        """A hundred copies share a project, and four the second of their creation."""
        text = json.dumps([self.rows, self.files]).replace(A, f"{number // 100:032x}")
        for id in self.ids:
            text = text.replace(id, str(uuid.UUID(int=chance.getrandbits(128), version=4)))
        rows, files = json.loads(text)
        for table, row in rows:
            row["created_at"] = f"{datetime.datetime(2024, 1, 1) + datetime.timedelta(seconds=number // 4):%F %T.%f}"
            if isinstance(row["id"], int):
                del row["id"]
            self.database.execute(f"INSERT INTO {table} ({', '.join(row)}) VALUES ({', '.join('?' * len(row))})", list(row.values()))
        for path, size in files.items():
            with open(path, "wb") as file:
                file.truncate(size)
