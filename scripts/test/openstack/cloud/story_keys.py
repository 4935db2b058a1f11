"""Encrypted volumes and signed images, with a real Barbican. qemu-img judges the bytes."""
import base64
import os

import nodes
from keys import Keys, payload
from lab import Lab, expect, until
from tenant import SIZE, Tenant, disk
from user import User


def refused(t: Tenant, path: str, body: object, status: int, words: str) -> None:
    got = t.user.ask("cinder", "POST", path, body)
    expect(got.status_code == status and words in got.text, f"POST {path} {body} answers {got.status_code} {got.text}")


def check_encrypted_volume_and_its_copies(t: Tenant) -> None:
    k = Keys(t)
    volume = k.volume()
    k.write(volume, t.data)
    snapshot = t.user.must("cinder", "POST", "/snapshots", {"snapshot": {"volume_id": volume}})["snapshot"]["id"]
    t.snapshot_is_ready(snapshot)
    backup = t.backup(volume)
    refused(t, f"/backups/{backup}/restore", {"restore": {"volume_id": t.volume()}}, 400, "encryption")
    overwritten = k.volume()
    replaced = k.of(overwritten)
    t.user.must("cinder", "POST", f"/backups/{backup}/restore", {"restore": {"volume_id": overwritten}})
    t.volume_is(overwritten, "available")
    expect(payload(t.user, replaced).ok, "a key that a state backup may name is deleted")
    copies, key = [k.volume(source_volid=volume), k.volume(snapshot_id=snapshot, size=2), overwritten], k.of(volume)
    t.user.must("cinder", "DELETE", f"/volumes/{volume}?cascade=true")
    k.gone(key)
    for copy in *copies, t.volume(backup_id=backup, volume_type=None):
        k.holds(copy, t.data)
    key = t.user.get("cinder", f"/backups/{backup}")["backup"]["encryption_key_id"]
    t.user.must("cinder", "DELETE", f"/backups/{backup}")
    k.gone(key)


def check_encrypted_server_from_an_image(t: Tenant) -> None:
    k = Keys(t)
    root, data = k.volume(imageRef=t.image), k.volume(imageRef=t.qcow2_image())
    k.holds(root, t.data)
    k.holds(data, t.data)
    other = os.urandom(SIZE)
    t.change(data, "os-reimage", image_id=t.admin.image(other))
    t.volume_is(data, "available")
    k.holds(data, other)
    server = t.server(disk(root, 0))
    expect(t.guest(server).get("keys") == [k.of(root)], f"Nova has not read the key: {t.guest(server)}")


def uploaded(t: Tenant) -> None:
    """Glance answers nothing else while it takes a GiB."""
    k = Keys(t)
    image = t.change(k.volume(imageRef=t.image), "os-volume_upload_image", image_name="secret")["os-volume_upload_image"]["image_id"]
    until("the upload", lambda: t.user.get("glance", f"/v2/images/{image}")["status"] == "active", 600)
    refused(t, "/volumes", {"volume": {"size": 1, "imageRef": image, "volume_type": t.plain}}, 400, "The source is encrypted")
    k.holds(k.volume(imageRef=image), t.data)
    key = t.user.get("glance", f"/v2/images/{image}")["cinder_encryption_key_id"]
    t.user.must("glance", "DELETE", f"/v2/images/{image}")
    k.gone(key)


def check_encrypted_transfer(t: Tenant) -> None:
    k, bob = Keys(t), User(t.lab, "bob", "farm")
    volume = k.volume(imageRef=t.image)
    key, ask = k.of(volume), {"transfer": {"volume_id": volume}}
    t.user.must("cinder", "DELETE", "/volume-transfers/" + t.user.must("cinder", "POST", "/volume-transfers", ask)["transfer"]["id"])
    expect(payload(t.user, key).ok, "a key that a state backup may name is deleted")
    offer = t.user.must("cinder", "POST", "/volume-transfers", ask)["transfer"]
    bob.must("cinder", "POST", f"/volume-transfers/{offer['id']}/accept", {"accept": {"auth_key": offer["auth_key"]}})
    k.holds(volume, t.data, user=bob)
    expect(payload(t.user, k.of(volume)).status_code == 403, "the giver can read the new key")


def check_encrypted_by_a_retype(t: Tenant) -> None:
    k, volume = Keys(t), t.volume(imageRef=t.image)
    t.retype(volume, k.type)
    k.holds(volume, t.data + bytes(SIZE))
    k.holds(volume, bytes(SIZE), offset=(1 << 30) - SIZE)
    t.user.must("cinder", "DELETE", f"/volumes/{volume}")


def decrypted_by_a_retype(t: Tenant) -> None:
    """QEMU has made the header, as for a volume from Cinder. The backend must have files."""
    k = Keys(t)
    volume = k.volume()
    key, (secret, _), path = k.of(volume), k.opened(volume, "default"), str(t.backend.disk(volume, "default")["filename"])
    t.lab.output("qemu-img", "qemu-img", "create", *secret, "-f", "luks", "-o", "key-secret=key,iter-time=10", path, "1G")
    k.write(volume, t.data)
    t.retype(volume, t.plain)
    t.holds(t.stored_as(volume), t.data)
    t.user.must("cinder", "DELETE", f"/volumes/{volume}")
    k.gone(key)


def check_encrypted_without_its_key(t: Tenant) -> None:
    k = Keys(t)
    volume = k.volume()
    t.user.must("barbican", "DELETE", f"/secrets/{k.of(volume)}")
    for path, body in (("/volumes", {"volume": {"source_volid": volume}}), ("/backups", {"backup": {"volume_id": volume}}),
                       (f"/volumes/{volume}/action", {"os-retype": {"new_type": t.plain, "migration_policy": "on-demand"}}),
                       (f"/volumes/{volume}/action", {"os-reimage": {"image_id": t.image}})):
        refused(t, path, body, 400, "Barbican does not have it")
    t.user.must("cinder", "DELETE", f"/volumes/{t.volume_is(volume, 'available')['id']}")


def check_signed_image(t: Tenant) -> None:
    key, data = t.lab.dir / f"signer-{t.backend.name}", t.lab.dir / f"signed-{t.backend.name}"
    data.write_bytes(t.data)
    certificate = t.lab.output("openssl", "openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=signer", "-keyout", key)
    signature = t.lab.output("openssl", "openssl", "dgst", "-sha256", "-sign", key, "-sigopt", "rsa_padding_mode:pss", data)
    stored = t.user.must("barbican", "POST", "/secrets", {"secret_type": "certificate", "payload": base64.b64encode(certificate).decode(),
                                                          "payload_content_type": "application/octet-stream", "payload_content_encoding": "base64"})
    signed = {"img_signature": base64.b64encode(signature).decode(), "img_signature_hash_method": "SHA-256", "img_signature_key_type": "RSA-PSS",
              "img_signature_certificate_uuid": stored["secret_ref"].rpartition("/")[2]}
    volume = t.volume(imageRef=t.admin.image(t.data, **signed))
    t.holds(volume, t.data)
    expect(t.show_volume(volume)["volume_image_metadata"]["signature_verified"] == "True", "the volume does not say that its image was signed")
    forged = t.admin.image(os.urandom(SIZE))  # Glance checks a signature only while it takes the data
    t.volume(imageRef=forged)  # so a cache has it
    t.admin.must("glance", "PATCH", f"/v2/images/{forged}", [{"op": "add", "path": "/" + name, "value": value} for name, value in signed.items()])
    t.told(t.volume_is(t.order(imageRef=forged), "error")["id"], "signature verification failed")


def silent_barbican(t: Tenant) -> None:
    k = Keys(t)
    t.lab.kill("barbican")
    refused(t, "/volumes", {"volume": {"size": 1, "name": "keyless", "volume_type": k.type}}, 503, "Barbican does not answer")
    expect(not t.user.get("cinder", "/volumes?name=keyless")["volumes"], "a volume was made without a key")
    no_key_is_written(t.lab)


def no_key_is_written(lab: Lab) -> None:
    forms = [form for key in Keys.seen for form in (key, key.hex().encode(), base64.b64encode(key))]
    expect(forms, "no story has read a key")
    for node in nodes.NAMES:
        for path in lab.logs / f"{node}.log", *(lab.dir / node).rglob("*"):
            written = path.read_bytes() if path.is_file() else b""
            expect(not any(form in written for form in forms), f"{path} has a key")
