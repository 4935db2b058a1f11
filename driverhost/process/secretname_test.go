package process_test

import (
	"testing"

	"github.com/lockstep-storage/lockstep/driverhost/process"
)

func TestASecretIsKnownByItsName(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]bool{
		"san_password": true, "lightos_jwt": true, "apikey": true, "CHAPinfo": true, "admin_pw": true, "synology_device_id": true,
		"san_ip": false, "rbd_secret_uuid": false, "keyring": false,
	} {
		if process.IsSecret(name) != want {
			t.Errorf("%s: want %t", name, want)
		}
	}
}
