#!/usr/bin/python3
"""A hosted driver uses Cinder's database and privsep. It needs bin/lockstep, and root."""
import json
import pathlib
import signal
import unittest

from deployment import wait
from lodging import Lodging

NOTE = "volume.admin_metadata['format'] = {!r}; volume.save()"


class Scripted(Lodging):
    def script(self, **calls):
        (self.directory / "a.script").write_text(json.dumps(calls))

    def setUp(self):
        self.script()

    def seen(self, volume):
        attachment = self.node.attach(volume)
        self.node.detach(attachment)
        return attachment["connection_info"]


class Saved(Scripted):
    def test_a_change_outlives_a_failed_call_and_a_restart(self):
        self.script(create_volume=NOTE.format("raw"), create_snapshot=NOTE.format("qcow2") + """
volume.update({'provider_auth': 'CHAP user correct-horse', 'provider_geometry': '512 512'}); volume.save()
snapshot.provider_id = '7'; snapshot.metadata['file'] = 'f'; snapshot.save()
raise ValueError('too late')""", delete_snapshot="db.volume_update(None, volume.id, {'provider_id': snapshot.provider_id + snapshot.metadata['file']})")
        volume = self.volume()
        self.assertEqual(self.seen(volume)["admin"]["format"], "raw")
        snapshot = self.snapshot(volume, "error")
        self.assert_failure("too late")
        self.restart()
        self.delete_snapshot(snapshot)
        seen = self.seen(volume)
        self.assertEqual([seen["admin"]["format"], seen["provider_id"], seen["provider_auth"], seen["provider_geometry"]],
                         ["qcow2", "7f", "CHAP user correct-horse", "512 512"])

    def test_the_source_of_a_clone_changes_through_the_database(self):
        self.script(create_cloned_volume="""
db.volume_admin_metadata_update(None, source.id, {'clones': 1, 'spare': 2}, False); db.volume_admin_metadata_delete(None, source.id, 'spare')
db.volume_metadata_update(None, source.id, {'lun': '3'}, False); source.delete_metadata_key('old'); source.refresh()
twin = source.obj_clone(); twin.display_description = 'cloned'; twin.save()""")
        source = self.volume(metadata={"mine": "1", "old": "2"})
        self.volume(source_volid=source)
        shown = self.node.volume(source)
        self.assertEqual((shown["metadata"], shown["description"]), ({"mine": "1", "lun": "3"}, "cloned"))
        self.assertEqual(self.seen(source)["admin"], {"clones": "1"})

    def test_a_connection_changes_with_a_snapshot_and_a_volume_with_a_detach(self):
        self.script(create_snapshot="one = volume.volume_attachment[0]; one.connection_info = {**one.connection_info, 'name': 'next'}; one.save()",
                    terminate_connection=NOTE.format("left"))
        volume = self.volume()
        attachment = self.node.attach(volume)
        self.snapshot(volume)
        after = self.node.call("GET", f"/v3/attachments/{attachment['id']}")["attachment"]["connection_info"]
        self.assertEqual(after, {**attachment["connection_info"], "name": "next"})
        self.node.detach(attachment)
        self.assertEqual(self.seen(volume)["admin"]["format"], "left")

    def test_what_cannot_be_kept_fails_the_call(self):
        volume = self.volume()
        for code, words in (("volume.size = 9; volume.save()", "saves size of Volume"), ("volume.status = 'error'; volume.save()", "saves status of Volume"),
                            ("snapshot.metadata['k'] = 'x' * 256; snapshot.save()", "is not kept")):
            self.script(create_snapshot=code)
            self.snapshot(volume, "error")
            self.assert_failure(words)

    def test_z_a_failover_saves_with_its_results_or_after_its_failure(self):
        """It comes last, because it leaves the other site active."""
        volume = self.node.create_volume(self.node.create_type("replicated", {"replication_enabled": "<is> True"}))
        self.script(failover="""
volume, = volumes
if not volume.provider_id:
    volume.provider_id = 'tried'; volume.save()
    raise ValueError('the array is busy')
volume.provider_id += ' and moved'; volume.save()""")
        self.assertEqual(self.node.fail_over("site-b")["phase"], "done", self.deployment.logs())
        self.deployment.await_serving()
        self.assertEqual(self.seen(volume)["provider_id"], "tried and moved")


def alive(pid):
    try:
        return pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[0] != "Z"
    except OSError:
        return False


class Privileged(Scripted):
    def test_both_contexts_of_privsep_work_and_end_with_the_lease(self):
        marks = self.directory / "pids"
        self.script(create_volume="privsep.path.touch(self.sites['default'])",
                    create_snapshot=f"brick.execute('sh', '-c', 'echo $$ $PPID >{marks}; exec sleep 600', run_as_root=True)")
        self.begin_snapshot(self.volume())
        pids = wait("the program runs", lambda: marks.read_text().split())
        self.assertTrue(all(map(alive, pids)))
        self.node.process.send_signal(signal.SIGSTOP)
        self.addCleanup(self.node.kill)
        wait("the helper and its program have ended", lambda: not any(map(alive, pids)), 40)


if __name__ == "__main__":
    unittest.main()
