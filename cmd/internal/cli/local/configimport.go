package local

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/cinderconf"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/setup"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/cmd/internal/config"
	"github.com/lockstep-storage/lockstep/cmd/internal/files/secretfile"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

func configImportCommand(a *term.App) *cobra.Command {
	var how conversion
	var moveIn bool
	cmd := &cobra.Command{
		Use: "import CINDER_CONF [FILE_OR_DIRECTORY...]", Short: "Convert the backends of a cinder.conf",
		Args: func(cmd *cobra.Command, args []string) error {
			return term.Arguments(slices.Repeat([]string{"CINDER_CONF"}, max(len(args), 1))...)(cmd, args)
		},
		Long: `Convert the backends of a cinder.conf, its access to Keystone, its policy files, and its
settings for the scheduler and for notifications.

Name the files and directories that cinder-volume gets, in the same order: a later value
wins. If you name only files, CINDER_CONF.d is read too. A directory stands for its own
files *.conf, without those in cinder.conf.d below it: name that as well. All files
together may have 4 MiB.

The output lacks what Cinder does not have: node, deployment, data_dir, and the other
nodes. Each password goes into a file of its own in --secrets, and so does the policy.
Warnings say what the cloud would lose. A rule that cannot be honoured is an error.

identities names the storage of each site. It is taken from an address or a path: replace
it by a serial number if other storage could ever have the same one.

With --move-in, a new deployment waits for 'lockstep import', and touches no storage until
then. Its clusters get the names that Cinder's volumes have.`,
		RunE: func(_ *cobra.Command, args []string) error {
			if moveIn {
				hostname, err := os.Hostname()
				if err != nil {
					return fmt.Errorf("name of this machine: %w", err)
				}
				how.moveIn = &cinderconf.MoveIn{Hostname: hostname}
			}
			return how.importCinder(a, args)
		},
	}
	cmd.Flags().StringVar(&how.driver, "driver", "/usr/libexec/lockstep/cinder/driver.py", "program that hosts Cinder's drivers")
	cmd.Flags().StringVar(&how.secrets, "secrets", "/etc/lockstep/secrets", "absolute path of the directory for the passwords")
	cmd.Flags().BoolVar(&moveIn, "move-in", false, "make a new deployment wait for Cinder's records")
	cmd.Flags().BoolVar(&how.all, "all", false, "also list the options and rules that need no counterpart")
	return cmd
}

// conversion holds the flags of config import.
type conversion struct {
	driver, secrets string
	moveIn          *cinderconf.MoveIn
	all             bool
}

// importCinder converts Cinder's files. If it fails, it removes the secret files that it has created.
func (how conversion) importCinder(a *term.App, paths []string) error {
	files, notes, err := cinderconf.Read(paths)
	if err != nil {
		return err
	}

	driver, err := filepath.Abs(how.driver)
	if err != nil { // a node takes no relative paths
		return fmt.Errorf("--driver: %w", err)
	}
	secrets, err := filepath.Abs(how.secrets)
	if err != nil {
		return fmt.Errorf("--secrets: %w", err)
	}

	converted, err := cinderconf.Convert(files, driver, secrets, how.moveIn)
	if err != nil {
		return err
	}
	if converted.Auth != nil && converted.Auth.Mode == config.ModeKeystone {
		path, note := emergencyTokenFile(secrets, converted.Files)
		converted.Auth.EmergencyTokens = path
		notes = append(notes, note)
	}

	out, err := converted.YAML()
	if err != nil {
		return err
	}
	created, err := writeSecrets(converted.Files)
	if err != nil {
		return errors.Join(removeFiles(created), err)
	}

	for _, warning := range append(notes, converted.Warnings...) {
		a.Err.Line("warning: " + warning)
	}
	if how.all {
		for _, name := range converted.Unneeded {
			a.Err.Line("not needed: " + name)
		}
	} else if n := len(converted.Unneeded); n > 0 {
		a.Err.Printf("not needed: %s, such as those for logs and the database; --all lists them\n", explain.Count(n, "setting"))
	}

	if _, err := a.Out.Raw().Write(out); err != nil {
		return errors.Join(removeFiles(created), fmt.Errorf("print: %w: send the output elsewhere, and import again", err))
	}
	return nil
}

// emergencyTokenFile returns the file for auth.emergency_tokens, and what the operator must know about it.
// It prefers the installed file from 'lockstep init'. If there is no file yet, it adds an empty one to files.
func emergencyTokenFile(secrets string, files map[string]string) (path, note string) {
	own := filepath.Join(secrets, "emergency-tokens.yaml")
	candidates := []string{own}
	if filepath.Dir(secrets) == setup.ConfigDir {
		candidates = []string{setup.InstalledTokens, own}
	}
	for _, candidate := range candidates {
		if _, err := os.Stat(candidate); err == nil {
			return candidate, "the tokens in " + candidate + " work beside Keystone: review them with 'lockstep security token list'"
		}
	}
	files[own] = "tokens:\n"
	return own, "operators need an emergency token while Keystone is down: add one from 'lockstep security token create' to " + own
}

// writeSecrets creates the files of secrets. It replaces none, and accepts an equal one. It returns those that it has
// created, also with an error.
func writeSecrets(files map[string]string) (created []string, err error) {
	const elsewhere = "name another directory with --secrets"
	for _, path := range slices.Sorted(maps.Keys(files)) {
		if had, err := secretfile.Read(path); err == nil && string(had) == files[path] {
			continue
		}
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			return created, fmt.Errorf("%w: %s", err, elsewhere)
		}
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
