package writable

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// ErrForbidden is wrapped by the errors about directories to which a [Unit] denies the agent access.
var ErrForbidden = errors.New("the unit lockstep.service forbids it")

// Unit is the systemd unit of an agent. It is read from its files, since systemd answers the
// agent's user only through D-Bus, and not at all while an image is built.
type Unit struct{ settings map[string][]string }

// UnitOf returns lockstep.service with its drop-ins if it starts an agent with the given
// configuration, or else nil. root is the file system from its top. FILE.new, which is checked
// before it replaces FILE, counts as FILE.
func UnitOf(root fs.FS, configuration string) *Unit {
	files := map[string]string{} // by name, and "" for the unit itself; a later directory wins
	for _, dir := range []string{"lib", "usr/lib", "usr/local/lib", "run", "etc"} {
		unit := dir + "/systemd/system/lockstep.service"
		if _, err := fs.Stat(root, unit); err == nil {
			files[""] = unit
		}
		dropIns, _ := fs.Glob(root, unit+".d/*.conf") // the pattern is valid
		for _, file := range dropIns {
			files[path.Base(file)] = file
		}
	}

	// Drop-ins apply after the unit, in the order of their names.
	u := &Unit{settings: map[string][]string{}}
	for _, name := range slices.Sorted(maps.Keys(files)) {
		text, err := fs.ReadFile(root, files[name])
		if err != nil {
			return nil // it may allow anything
		}
		u.parse(string(text))
	}

	configuration, _ = filepath.Abs(strings.TrimSuffix(configuration, ".new")) // without a working directory, nothing matches
	if !slices.ContainsFunc(u.settings["ExecStart"], func(arg string) bool { return strings.TrimPrefix(arg, "--config=") == configuration }) {
		return nil
	}
	return u
}

// Installed is [UnitOf] for this machine.
func Installed(configuration string) *Unit { return UnitOf(os.DirFS("/"), configuration) }

var word = regexp.MustCompile(`"[^"]*"|'[^']*'|\S+`)

// parse adds the words of each setting to the earlier ones, which an empty value drops.
func (u *Unit) parse(text string) {
	for line := range strings.Lines(strings.NewReplacer("\\\r\n", " ", "\\\n", " ").Replace(text)) {
		key, value, _ := strings.Cut(line, "=") // the key of a comment is never looked up
		key = strings.TrimSpace(key)
		if strings.TrimSpace(value) == "" {
			delete(u.settings, key)
		}
		for _, w := range word.FindAllString(value, -1) {
			u.settings[key] = append(u.settings[key], strings.Trim(w, `"'`))
		}
	}
}

// is reports whether the last value of a setting is one of values.
func (u *Unit) is(key string, values ...string) bool {
	all := u.settings[key]
	return len(all) > 0 && slices.Contains(values, all[len(all)-1])
}

// lists reports whether dir is in one of the paths of a setting, which start at base.
func (u *Unit) lists(key, base, dir string) bool {
	return slices.ContainsFunc(u.settings[key], func(entry string) bool {
		return slices.ContainsFunc(strings.Split(strings.TrimLeft(entry, "-+"), ":"), func(p string) bool { return within(dir, filepath.Join(base, p)) })
	})
}

// check returns why an agent of this user could not write to dir under the unit, which may be nil.
func (u *Unit) check(dir string) error {
	on := []string{"yes", "true", "on", "1", "tmpfs", "disconnected"}
	switch {
	case u == nil, u.lists("BindPaths", "/", dir):
	case u.lists("StateDirectory", "/var/lib", dir), u.lists("LogsDirectory", "/var/log", dir), u.lists("CacheDirectory", "/var/cache", dir):
		return nil // systemd creates it for the agent's user
	case u.is("ProtectHome", on...) && within(dir, "/home", "/root", "/run/user"), u.is("PrivateTmp", on...) && within(dir, "/tmp", "/var/tmp"):
		return fmt.Errorf("%s: %w: choose a place outside home and temporary directories", dir, ErrForbidden)
	case u.is("ProtectSystem", "strict") && !u.lists("ReadWritePaths", "/", dir):
		return fmt.Errorf("%s: %w: %s", dir, ErrForbidden, allow(dir))
	}
	return Check(dir)
}

func within(dir string, parents ...string) bool {
	return slices.ContainsFunc(parents, func(parent string) bool {
		rest, err := filepath.Rel(resolved(parent), resolved(dir))
		return err == nil && filepath.IsLocal(rest)
	})
}

// resolved follows the links in the part of a path that exists.
func resolved(dir string) string {
	dir = filepath.Clean(dir)
	if target, err := filepath.EvalSymlinks(dir); err == nil || dir == filepath.Dir(dir) {
		return target
	}
	return filepath.Join(resolved(filepath.Dir(dir)), filepath.Base(dir))
}
