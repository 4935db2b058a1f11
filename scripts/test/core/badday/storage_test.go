//go:build badday

package badday_test

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/lockstep-storage/lockstep/driverhost/file"
)

const target = "site-b"

// storage is the two sites of a run. It reads and writes volumes without asking Lockstep.
type storage interface {
	// backend returns the keys of the backend that follow its name, or "" to keep those of lockstep init.
	backend() string
	// write writes the first bytes of a volume at a site. It fails unless the site is in use.
	write(site, volume string, data []byte) error
	// replica returns the first bytes of a volume's complete replica at the target.
	replica(volume string, size int) ([]byte, error)
	// promoted returns the first bytes of a volume at the target, after the failover.
	promoted(volume string, size int) ([]byte, error)
	// lose takes the primary site away.
	lose() error
	// holdFile returns the path of a file that keeps promotions from ending, or "".
	holdFile() string
	// promotionLogs returns what the driver logs when it has begun to promote.
	promotionLogs() string
}

// newStorage returns the storage with a name. The directory sites has one directory for each site.
func newStorage(name, sites string) (storage, error) {
	switch name {
	case "file":
		return directories{sites: sites}, nil
	case "hosted":
		return newHosted(sites)
	case "ceph":
		return newCeph()
	}
	return nil, fmt.Errorf("-storage: got %q, want file, hosted or ceph", name)
}

// directories are the sites of the file driver, or those of slowarray.py, which have the same layout.
type directories struct {
	sites string
	keys  string
}

// newHosted returns the sites of slowarray.py, and writes a program that hosts it.
func newHosted(sites string) (storage, error) {
	checkout, err := os.Getwd() // make starts the test there
	if err != nil {
		return nil, err
	}
	var errs []error
	for _, dir := range []string{"default/volumes", target + "/volumes", target + "/replicas"} {
		errs = append(errs, os.MkdirAll(filepath.Join(sites, dir), 0o700))
	}
	program := filepath.Join(sites, "driver")
	script := fmt.Sprintf("#!/bin/sh\nPYTHONPATH='%[1]s/scripts/test/core/badday' exec /usr/bin/python3 -B '%[1]s/driverhost/cinder/driver.py'\n", checkout)
	keys := fmt.Sprintf(`driver: %[1]s, targets: [%[2]s], options: {volume_driver: slowarray.SlowArray, test_directory: %[3]s/default/volumes,
  replication_device: [{backend_id: %[2]s, directory: %[3]s/%[2]s/volumes}], identities: {default: one, %[2]s: two}}`, program, target, sites)
	return directories{sites, keys}, errors.Join(append(errs, os.WriteFile(program, []byte(script), 0o700))...)
}

func (s directories) backend() string { return s.keys }

func (s directories) path(site, dir, volume string) string {
	return filepath.Join(s.sites, site, dir, "volume-"+volume)
}

func (s directories) write(site, volume string, data []byte) error {
	f, err := os.OpenFile(s.path(site, "volumes", volume), os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	_, err = f.Write(data)
	return errors.Join(err, f.Close())
}

func (s directories) replica(volume string, size int) ([]byte, error) {
	return head(s.path(target, "replicas", volume), size)
}

func (s directories) promoted(volume string, size int) ([]byte, error) {
	return head(s.path(target, "volumes", volume), size)
}

func head(path string, size int) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	data := make([]byte, size)
	_, err = io.ReadFull(f, data)
	return data, errors.Join(err, f.Close())
}

func (s directories) lose() error {
	return os.Rename(filepath.Join(s.sites, "default"), filepath.Join(s.sites, "lost"))
}

func (s directories) holdFile() string { return filepath.Join(s.sites, target, file.HoldFile) }

func (directories) promotionLogs() string { return "promotion waiting until a file is removed" }
