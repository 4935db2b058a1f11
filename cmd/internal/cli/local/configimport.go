package local

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/cmd/internal/cinderconf"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/cmd/internal/secretfile"
)

func configImportCommand(a *term.App) *cobra.Command {
	var driver, secrets string
	var moveIn bool
	cmd := &cobra.Command{
		Use: "import CINDER_CONF [FILE_OR_DIRECTORY...]", Short: "Convert the backends of a cinder.conf",
		Args: func(cmd *cobra.Command, args []string) error {
			return term.Arguments(slices.Repeat([]string{"CINDER_CONF"}, max(len(args), 1))...)(cmd, args)
		},
		Long: `Convert the backends of a cinder.conf, and its access to Keystone.

Name the files and directories that cinder-volume gets, in the same order: a later value
wins. If you name only files, CINDER_CONF.d is read too. A directory stands for its own
files *.conf, without those in cinder.conf.d below it: name that as well. All files
together may have 4 MiB.

The output lacks what Cinder does not have: node, deployment, data_dir, and the other
nodes. Each password goes into a file of its own in --secrets. Warnings name all that is
not converted.

identities names the storage of each site. It is taken from an address or a path: replace
it by a serial number if other storage could ever have the same one.

With --move-in, a new deployment waits for 'lockstep import', and touches no storage until
then. Its clusters get the names that Cinder's volumes have.`,
		RunE: func(_ *cobra.Command, args []string) error {
			if !moveIn {
				return importCinder(a, args, driver, secrets, nil)
			}
			hostname, err := os.Hostname()
			if err != nil {
				return fmt.Errorf("name of this machine: %w", err)
			}
			return importCinder(a, args, driver, secrets, &cinderconf.MoveIn{Hostname: hostname})
		},
	}
	cmd.Flags().StringVar(&driver, "driver", "/usr/libexec/lockstep/cinder/driver.py", "program that hosts Cinder's drivers")
	cmd.Flags().StringVar(&secrets, "secrets", "/etc/lockstep/secrets", "absolute path of the directory for the passwords")
	cmd.Flags().BoolVar(&moveIn, "move-in", false, "make a new deployment wait for Cinder's records")
	return cmd
}

// importCinder converts Cinder's files. If it fails, it leaves no file of a secret.
func importCinder(a *term.App, paths []string, driver, secrets string, moveIn *cinderconf.MoveIn) error {
	files, notes, err := cinderconf.Read(paths)
	if err != nil {
		return err
	}
	if driver, err = filepath.Abs(driver); err != nil { // a node takes no relative paths
		return fmt.Errorf("--driver: %w", err)
	}
	if secrets, err = filepath.Abs(secrets); err != nil {
		return fmt.Errorf("--secrets: %w", err)
	}
	converted, err := cinderconf.Convert(files, driver, secrets, moveIn)
	if err != nil {
		return err
	}
	out, err := converted.YAML()
	if err != nil {
		return err
	}
	created, err := writeSecrets(secrets, converted.Files)
	if err != nil {
		return errors.Join(removeFiles(created), err)
	}
	for _, warning := range append(notes, converted.Warnings...) {
		a.Err.Line("warning: " + warning)
	}
	if _, err := a.Out.Raw().Write(out); err != nil {
		return errors.Join(removeFiles(created), fmt.Errorf("print: %w: send the output elsewhere, and import again", err))
	}
	return nil
}

// writeSecrets creates the files of secrets. It replaces none. It returns those that it has
// created, also with an error.
func writeSecrets(dir string, files map[string]string) (created []string, err error) {
	const elsewhere = "name another directory with --secrets"
	if len(files) == 0 {
		return nil, nil
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, fmt.Errorf("%w: %s", err, elsewhere)
	}
	for _, path := range slices.Sorted(maps.Keys(files)) {
		if err := secretfile.Create(path, []byte(files[path]), 0o600); err != nil {
			if _, missing := os.Lstat(path); missing == nil {
				return created, fmt.Errorf("%w: remove it if no node uses it, or %s", err, elsewhere)
			}
			return created, fmt.Errorf("%w: %s", err, elsewhere)
		}
		created = append(created, path)
	}
	return created, nil
}

func removeFiles(paths []string) (err error) {
	for _, path := range paths {
		err = errors.Join(err, os.Remove(path))
	}
	return err
}
