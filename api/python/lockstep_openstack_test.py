"""What a real node in make clients does not show: outages, failed tasks, other services, and the passing of time."""
import io
import json
import types
import unittest
from unittest import mock

import requests
from keystoneauth1 import exceptions
from osc_lib.exceptions import CommandError

from lockstep_openstack import display, node, points, protection, tasks, volumes

SERVER = "b0f4c1a4-8a0c-4b52-9d5b-6b6f2c4f5e11"
REFUSED = exceptions.ConnectFailure("refused")


def answer(status, body="", cause=None):
    response = requests.Response()
    response.status_code = status
    response.raw = io.BytesIO((body if isinstance(body, str) else json.dumps(body)).encode())
    if cause:
        response.headers["X-Lockstep-Error-Cause"] = cause
    return response


def task(state, message, name="t"):
    return {"id": name, "state": state, "message": message}


def begun(*all_tasks):
    return answer(202, {"tasks": all_tasks or [task("running", "Saving.")]})


class CommandTest(unittest.TestCase):
    """Runs commands in simulated time, against a list of answers of which the last one repeats."""

    def setUp(self):
        self.now = 0.0
        self.requests = []
        self.answers = []
        clock = types.SimpleNamespace(monotonic=lambda: self.now, sleep=self.sleep)
        self.enterContext(mock.patch.object(node, "time", clock))
        self.enterContext(mock.patch.object(tasks, "time", clock))
        self.app = types.SimpleNamespace(stdout=io.StringIO(), stderr=io.StringIO())

    def sleep(self, seconds):
        self.now += seconds

    def request(self, url, method, **options):
        self.requests.append(types.SimpleNamespace(at=self.now, method=method, **options))
        result = self.answers.pop(0) if len(self.answers) > 1 else self.answers[0]
        if isinstance(result, BaseException):
            raise result
        return result

    def type(self, command_class, args, *answers):
        self.answers = list(answers)
        command = command_class(self.app, None)
        command.node = node.Node(self, "https://cloud.example.org/v3", patience=60)
        command.run(command.get_parser("openstack").parse_args(args))

    def save(self, *answers):
        self.type(points.CreatePoint, [SERVER, "--name", "a", "--wait"], *answers)

    def test_each_new_message_is_said_once_and_the_first_polls_are_quick(self):
        self.save(begun(), answer(200, task("running", "Saving.")), answer(200, task("done", "Saved.")))
        self.assertEqual(self.app.stderr.getvalue(), "Saving.\nSaved.\n")
        self.assertEqual([r.at for r in self.requests], [0, 0.2, 0.4])

    def test_a_change_keeps_its_key_through_an_outage_and_the_next_change_has_another(self):
        self.save(REFUSED, answer(502, "<html>"), answer(503, {"detail": "No leader."}, "no_leader"), begun(task("done", "Saved.")))
        self.save(begun(task("done", "Saved.")))
        *attempts, next_key = [r.headers["Idempotency-Key"] for r in self.requests]
        self.assertEqual(attempts, attempts[:1] * 4)
        self.assertNotIn(next_key, attempts)

    def test_waiting_rides_out_a_short_outage(self):
        self.save(begun(), *[REFUSED] * 30, answer(200, task("done", "Saved.")))

    def test_a_long_outage_ends_the_command_with_a_next_step(self):
        for answers, want in ([REFUSED], "may have been accepted"), ([begun(), REFUSED], "the work continues"):
            self.now = 0
            with self.assertRaisesRegex(CommandError, f"unreachable.*{want}.*recovery point list {SERVER}"):
                self.save(*answers)
            self.assertLess(self.now, 62)

    def test_waiting_is_bounded(self):
        with self.assertRaisesRegex(CommandError, "has not ended in 6 hours"):
            self.save(begun(), answer(200, task("running", "Saving.")))

    def test_an_interrupt_sends_nothing(self):
        with self.assertRaises(KeyboardInterrupt):
            self.save(begun(), KeyboardInterrupt())
        self.assertEqual([r.method for r in self.requests], ["POST", "GET"])
        self.assertIn("The work continues", self.app.stderr.getvalue())

    def test_a_failed_task_fails_the_command_after_the_others_have_ended(self):
        with self.assertRaisesRegex(CommandError, "^No a.$"):
            self.type(points.CopyPoint, [SERVER, "2h", "--wait"], begun(task("running", "A.", "a"), task("running", "B.", "b")),
                      answer(200, task("failed", "No a.", "a")), answer(200, task("running", "B.", "b")), answer(200, task("done", "Has b.", "b")))
        self.assertEqual(self.app.stderr.getvalue(), "A.\nB.\nHas b.\n")

    def test_consent_is_sent_only_with_its_flag(self):
        for flags in [], ["--allow-gap"], ["--allow-partial"]:
            self.type(points.RestorePoint, [SERVER, "2h", *flags], begun())
            want = {"point": "2h", "allow_gap": "--allow-gap" in flags, "allow_partial": "--allow-partial" in flags}
            self.assertEqual(self.requests[-1].json, want)

    def test_other_services_are_told_apart_from_refusals(self):
        for response, want in [
            (answer(404, {"itemNotFound": {"code": 404}}), "is not Lockstep"),
            (answer(300, {"choices": []}), "is not Lockstep"),
            (answer(200, "<html>"), "is not Lockstep"),
            (answer(200, []), "is not Lockstep"),
            (answer(404, {"detail": "No route."}, "unknown_route"), "is an older Lockstep"),
            (answer(500, "<html>"), "answers with HTTP 500"),
            (answer(403, {"detail": "Not allowed."}, "forbidden"), "^Not allowed.$"),
        ]:
            with self.subTest(want), self.assertRaisesRegex(CommandError, want):
                self.type(volumes.ListDeletedVolumes, [], response)

    def test_an_empty_name_undeletes_no_unnamed_volume(self):
        with self.assertRaisesRegex(CommandError, "no deleted volume"):
            self.type(volumes.UndeleteVolume, [""], answer(200, {"copies": [{"id": SERVER, "name": ""}]}))

    def test_text_of_users_steers_no_terminal(self):
        text = "a\x1b[2J\x9b\u202e\r"
        instance = {
            "id": SERVER, "name": text, "verdict": "protected", "causes": [{"code": "", "message": text, "remedy": text}],
            "disks": [{"id": "d", "name": text, "size": 1, "verdict": "protected"}],
        }
        for form in "table", "value", "json", "yaml", "shell":
            self.type(protection.ShowProtection, [SERVER, "-f", form], answer(200, instance))
        with self.assertRaises(CommandError) as failure:
            self.save(begun(task("running", text)), answer(200, task("failed", text)))
        shown = self.app.stdout.getvalue() + self.app.stderr.getvalue() + str(failure.exception)
        self.assertIn(r"a\x1b[2J\x9b\u202e\r", shown)
        self.assertNotRegex(shown, "[\x1b\x9b\u202e\r]")


class FormTest(unittest.TestCase):
    def test_the_api_is_beside_the_endpoint(self):
        for endpoint, want in {
            "https://h:8776/v3": "https://h:8776/v1",
            "https://h/v3/": "https://h/v1",
            "https://h/volume/v3/5f1e0c0d": "https://h/volume/v1",
            "https://h/v3/volume/v3/5f1e0c0d/": "https://h/v3/volume/v1",
            "https://h/volume": "https://h/volume/v1",
            "https://v3/volume": "https://v3/volume/v1",
        }.items():
            self.assertEqual(node.api_url(endpoint), want)

    def test_times_are_in_utc_and_spans_have_two_units(self):
        self.assertEqual(display.clock("2027-01-31T15:05:09.123456789+01:00"), "2027-01-31 14:05:09Z")
        self.assertEqual([display.span(s) for s in (0, 61, 7500, 90000)], ["0s", "1m 1s", "2h 5m", "1d 1h"])


if __name__ == "__main__":
    unittest.main()
