package agent

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/lockstep-storage/lockstep/cmd/internal/config"
	"github.com/lockstep-storage/lockstep/driverhost/rbd/cinderoptions"
)

// cephProgram is the name of the Ceph driver's program and of its package.
const cephProgram = "lockstep-driver-rbd"

// checkWrapper returns why a backend that runs rbddriver.py could not open. It returns nil for other backends.
func checkWrapper(backend config.Backend, options []byte) error {
	if filepath.Base(backend.Driver) != cinderoptions.Wrapper {
		return nil
	}
	if _, err := cinderoptions.Parse(options); err != nil {
		return err
	}

	// Look for the Ceph driver where rbddriver.py does.
	wrapper, err := filepath.EvalSymlinks(backend.Driver)
	if err != nil {
		return nil //nolint:nilerr // the check of every driver's program reports that
	}
	places := []string{filepath.Join(filepath.Dir(wrapper), "..", cephProgram)}
	if self, err := os.Executable(); err == nil {
		places = append(places, filepath.Join(filepath.Dir(self), cephProgram))
	}
	for _, path := range places {
		if _, err := os.Stat(path); err == nil {
			return nil
		}
	}
	return fmt.Errorf("%s needs %s: install the package %s", cinderoptions.Wrapper, places[0], cephProgram)
}
