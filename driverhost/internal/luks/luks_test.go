package luks_test

import (
	"bytes"
	"errors"
	"testing"

	"github.com/lockstep-storage/lockstep/driverhost/internal/luks"
)

// QEMU judges the format itself, in scripts/test/openstack/cloud/story_keys.py.

func TestOnlyItsPassphraseOpensADisk(t *testing.T) {
	t.Parallel()
	head, _ := luks.Format("right")
	if _, err := luks.Open(head, "wrong"); !errors.Is(err, luks.ErrWrongKey) {
		t.Errorf("another passphrase gives %v", err)
	}
	c, err := luks.Open(head, "right")
	if err != nil || c.Offset != luks.HeaderSize {
		t.Fatalf("got %+v, %v", c, err)
	}
	data := make([]byte, 2*luks.Sector)
	c.Encrypt(data, 0)
	c.Decrypt(data[luks.Sector:], luks.Sector)
	if zeros := make([]byte, luks.Sector); bytes.HasPrefix(data, zeros) || !bytes.HasSuffix(data, zeros) {
		t.Errorf("an encrypted and a decrypted sector of zeros are %x", data)
	}
}

func TestAForgedHeaderIsRefused(t *testing.T) {
	t.Parallel()
	head, _ := luks.Format("right")
	for field, at := range map[string]int{
		"magic": 0, "version": 6, "cipher": 8, "mode": 40, "hash": 72, "key size": 108, "iterations": 164, "slot's iterations": 212, "slot's place": 248, "stripes": 252,
	} {
		forged := bytes.Clone(head)
		forged[at] = 0xff
		if _, err := luks.Open(forged, "right"); err == nil || errors.Is(err, luks.ErrWrongKey) {
			t.Errorf("a forged %s gives %v", field, err)
		}
	}
}
