// Package cinderconf turns the configuration of cinder-volume into that of a node.
//
// It reads the files as oslo.config does. scripts/test/cinder/drivers/import_test.py compares the two.
package cinderconf

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// maxBackends bounds enabled_backends.
const maxBackends = 1000

// Result is the part of a node's configuration that a cinder.conf decides.
type Result struct {
	AwaitImport   bool           `yaml:"await_import,omitempty"`
	Auth          *Auth          `yaml:"auth,omitempty"` // nil without Keystone and policy
	OpenStack     OpenStack      `yaml:"openstack,omitempty"`
	Placement     Placement      `yaml:"placement,omitempty"`
	Notifications *Notifications `yaml:"notifications,omitempty"`
	VolumeBackups *VolumeBackups `yaml:"volume_backups,omitempty"`
	Backends      []Backend      `yaml:"backends"`

	// Files are the secrets of the options and the policy, by the path of the file that must hold each.
	Files map[string]string `yaml:"-"`

	// Warnings say what is not converted, and what the operator must add.
	Warnings []string `yaml:"-"`

	// Unneeded names the options and rules that need no counterpart.
	Unneeded []string `yaml:"-"`
}

// converter holds one conversion.
type converter struct {
	Result
	files   []File
	all     sections
	common  map[string]*option // what drivers read in [DEFAULT]
	paths   string             // of all files, for messages
	driver  string             // the program that hosts Cinder's drivers
	secrets string             // the directory for the files of credentials
	moveIn  *MoveIn            // nil if only the configuration moves
	warned  map[string]bool    // the texts in Warnings
	work    int                // counts towards maxWork
	err     error              // the first failure; from then on, all values are empty
}

// Convert reads the files of cinder-volume, of which a later one wins. The program driver hosts
// Cinder's drivers, and secrets is the directory for the files of passwords. It also reads the
// policy files that they name. No error or warning holds a credential. moveIn may be nil.
func Convert(files []File, driver, secrets string, moveIn *MoveIn) (Result, error) {
	all, err := parse(files)
	if err != nil {
		return Result{}, err
	}

	var paths []string
	for _, file := range files {
		paths = append(paths, file.Path)
	}
	c := converter{
		files:   files,
		all:     all,
		paths:   strings.Join(paths, ", "),
		driver:  driver,
		secrets: secrets,
		moveIn:  moveIn,
		warned:  map[string]bool{},

		Files:       map[string]string{},
		AwaitImport: moveIn != nil,
		common:      maps.Clone(all.find(commonSection).options),
	}
	maps.DeleteFunc(c.common, func(name string, _ *option) bool { return !commonOption.MatchString(name) })

	// Convert the backends. Keystone comes first, because their warnings depend on it.
	names := c.enabledBackends()
	c.Auth = c.convertKeystone()
	for _, name := range names {
		c.Backends = append(c.Backends, c.convertBackend(name))
		if c.work > maxWork {
			c.fail("%s: with [backend_defaults] put in, the options have more than %d MiB", c.paths, maxWork>>20)
		}
		if c.err != nil {
			break
		}
	}

	// Convert the settings of the whole cloud. Each may depend on those before it.
	c.OpenStack = c.convertOpenStack()
	c.Placement = c.convertPlacement()
	c.Notifications = c.convertNotifications()
	c.VolumeBackups = c.convertVolumeBackups()
	c.copyPolicy()

	// Warn of what the cloud would lose, and of what nothing above has used.
	c.warnOfLosses(names)
	if c.err != nil {
		return Result{}, c.err
	}
	c.reportUnused()
	return c.Result, nil
}

// enabledBackends returns the names of the backends, each once.
func (c *converter) enabledBackends() (names []string) {
	common := c.all.find(commonSection)
	listed := splitList(c.setting(common, "enabled_backends"))
	o := common.options["enabled_backends"]
	if len(listed) == 0 {
		c.fail("%s: enabled_backends: names no backend%s", c.paths, c.misplacedBackendsHint())
		return nil
	}
	c.warnOfPitfalls(o)

	var taken []string
	for _, name := range listed {
		switch {
		case slices.Contains(names, name):
			continue
		case len(names) == maxBackends:
			c.fail("%s: names more than %d backends", o, maxBackends)
			return nil
		case slices.Contains(taken, validName(name)):
			c.fail("%s: two backends would be called %s: rename one", o, validName(name))
		case name == commonSection:
			c.fail("%s: DEFAULT is not allowed: a backend needs a section of its own", o)
		case c.all.has(name): // the normal case
		case c.all.find(defaultsSection).options["volume_driver"] == nil:
			c.fail("%s: %.128q has no section%s", o, name, c.paddedHeadingHint(name))
		default:
			c.warn("%s: %.128q has no section%s, so it has only the options of [backend_defaults]",
				o, name, c.paddedHeadingHint(name))
		}
		if c.err != nil {
			return nil
		}

		names = append(names, name)
		taken = append(taken, validName(name))
	}
	return names
}

// misplacedBackendsHint returns where enabled_backends stands without effect, as the end of a message.
func (c *converter) misplacedBackendsHint() string {
	for _, key := range sortedKeys(c.all) {
		s := c.all[key]
		for _, name := range sortedKeys(s.options) {
			isIgnored := key != commonSection || name != "enabled_backends"
			if strings.EqualFold(name, "enabled_backends") && isIgnored {
				return fmt.Sprintf(": %s has it in %s, but Cinder reads only enabled_backends in [DEFAULT], "+
					"in this letter case and without spaces", s.options[name].last().place, s.label())
			}
		}
	}
	return ""
}

// paddedHeadingHint returns where a heading differs from name only by spaces, as a part of a message.
func (c *converter) paddedHeadingHint(name string) string {
	for _, key := range []string{" " + name + " ", " " + name, name + " "} {
		if c.all.has(key) {
			return fmt.Sprintf(" (%s has spaces in the brackets, which count in Cinder)", c.all.find(key).place)
		}
	}
	return ""
}

// warn adds a warning, once.
func (c *converter) warn(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); !c.warned[text] {
		c.warned[text] = true
		c.Warnings = append(c.Warnings, text)
	}
}

// fail ends the conversion with an error, unless it has one.
func (c *converter) fail(format string, args ...any) {
	c.err = cmp.Or(c.err, fmt.Errorf(format, args...))
}

func sortedKeys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }
