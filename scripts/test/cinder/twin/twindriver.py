"""The driver of files for Cinder, with the abilities of Lockstep's file driver."""
from typing import Any

import dirdriver
from cinder.backup import driver


class TwinDriver(dirdriver.DirDriver):
    def get_volume_stats(self, refresh: bool = False) -> dirdriver.Model:
        """Report one pool, so that no retype needs a migration."""
        stats = super().get_volume_stats(refresh)
        return {**stats, "pools": stats["pools"][:1]}

    def retype(self, *_: Any) -> bool:
        return True

    def snapshot_revert_use_temp_snapshot(self) -> bool:
        return False

    def revert_to_snapshot(self, context: Any, volume: Any, snapshot: Any) -> None:
        dirdriver.copy(self.snapshot_path(snapshot), self.path(volume))

    def unmanage(self, volume: Any) -> None:
        pass

    def unmanage_snapshot(self, snapshot: Any) -> None:
        pass


class NoBytes(driver.BackupDriver):
    """Stores nothing. The twins compare records, and scripts/test/cinder/backups compares bytes."""

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        super().__init__(*args, **kwargs)
        self.support_force_delete = True

    def backup(self, *_: Any, **__: Any) -> None:
        pass

    restore = delete_backup = backup
