package cinderconf

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/api/auth"
	"github.com/lockstep-storage/lockstep/api/userfile"
)

const policySection = "oslo_policy"

// policy copies the policy files that Cinder reads, because a node may not read Cinder's own. It
// fails if a rule cannot be honoured.
func (c *converter) policy() {
	s := c.all.find(policySection)
	files := auth.PolicyFiles{File: c.policyFile(s), Dirs: c.policyDirs(s), OldDefaults: c.oldDefaults(s)}
	if o := s.options["policy_default_rule"]; o != nil && c.optional(o) != "default" {
		c.lose(o, "only the rule named default stands in for a missing one")
	}
	paths, err := files.Paths()
	contents := map[string][]byte{}
	var findings []auth.Finding
	if err == nil {
		findings, err = auth.CheckPolicies(files, func(path string) (content []byte, err error) {
			content, err = userfile.Read(path, userfile.MaxText)
			contents[path] = content
			return content, err
		})
	}
	if err != nil {
		c.fail("read Cinder's policy: %w", err)
		return
	}
	c.review(findings)
	if len(paths) == 0 && !files.OldDefaults {
		return
	}
	c.Auth = cmp.Or(c.Auth, &Auth{})
	if files.OldDefaults {
		c.Auth.EnforceNewDefaults = new(false)
	}
	for i, path := range paths {
		text := string(contents[path])
		if strip(text) == "" { // a node takes an empty file for a failed copy
			text = "{}\n"
		}
		if path == files.File {
			c.Auth.Policies = c.hide("policy"+filepath.Ext(path), text)
			continue
		}
		c.Auth.PolicyDirs = []string{filepath.Join(c.secrets, "policy.d")}
		c.Files[filepath.Join(c.Auth.PolicyDirs[0], fmt.Sprintf("%03d-%s", i, filepath.Base(path)))] = text // one directory keeps the order of all
	}
	if len(paths) > 0 {
		c.warn("the policy of %s is copied to %s: from now on change the copies, on all nodes", strings.Join(paths, ", "), c.secrets)
	}
}

func (c *converter) review(findings []auth.Finding) {
	var refused []error
	for _, f := range findings {
		switch f.Kind {
		case auth.Refused:
			refused = append(refused, errors.New(f.String()))
		case auth.NoEffect:
			c.Unneeded = append(c.Unneeded, f.String())
		case auth.Warning:
			c.warn("%s", f)
		}
	}
	if len(refused) > 0 {
		next := errors.New("these rules of Cinder's policy cannot be honoured: change them in a copy of Cinder's directory, and import that")
		c.err = cmp.Or(c.err, errors.Join(append(refused, next)...))
	}
}

// oldDefaults keeps the stricter defaults unless the file says otherwise: without the option,
// Cinder's behaviour depends on its release.
func (c *converter) oldDefaults(s *section) bool {
	enforce := c.setting(s, "enforce_new_defaults")
	if enforce == "" && c.Auth != nil {
		c.warn("[oslo_policy] enforce_new_defaults is not set, so only the roles member and admin will change volumes: " +
			"set auth.enforce_new_defaults to false if your users have others, such as _member_")
	}
	return enforce != "" && !IsTrue(enforce)
}

func (c *converter) policyFile(s *section) string {
	o := cmp.Or(s.options["policy_file"], c.all.find(commonSection).options["policy_file"])
	path := c.locate(o, cmp.Or(c.optional(o), "policy.yaml"))
	if path != "" {
		return path
	}
	if o != nil {
		c.warn("%s names no file here, so the default policies apply: if cinder-api has that file, put it beside cinder.conf and import again", o)
	} else if old := c.locate(nil, "policy.json"); old != "" {
		c.warn("%s is not converted, because Cinder reads it only if [oslo_policy] policy_file names it", old)
	} else if c.Auth != nil {
		c.warn("no policy.yaml is beside cinder.conf: if cinder-api has one, put it there and import again")
	}
	return ""
}

func (c *converter) policyDirs(s *section) (dirs []string) {
	o := cmp.Or(s.options["policy_dirs"], c.all.find(commonSection).options["policy_dirs"])
	names := []string{"policy.d"}
	if o != nil {
		names = c.lines(o)
	}
	for _, name := range names {
		if dir := c.locate(o, name); dir != "" {
			dirs = append(dirs, dir)
		} else if o != nil {
			c.warn("%s names no directory %.200q here: if cinder-api has it, put it beside cinder.conf and import again", o, name)
		}
	}
	return dirs
}

// locate returns the path of a file that an option names, or "". Like Cinder it looks beside each
// configuration file, the last one first. It does so for a missing absolute path too, because the
// operator may have copied Cinder's directory. The option may be nil.
func (c *converter) locate(o *option, name string) string {
	// A file that cannot be looked at may exist, and reading it then names the cause.
	exists := func(path string) bool { _, err := os.Stat(path); return !errors.Is(err, os.ErrNotExist) }
	absolute := filepath.IsAbs(name)
	if absolute && exists(name) {
		return name
	} else if absolute {
		name = filepath.Base(name)
	}
	for _, file := range slices.Backward(c.files) {
		if path := filepath.Join(filepath.Dir(file.Path), name); exists(path) {
			if absolute {
				c.warn("%s does not exist here, so %s stands in for it", o, path)
			}
			return path
		}
	}
	return ""
}

// lines returns each value of an option whose lines all count.
func (c *converter) lines(o *option) (values []string) {
	for _, a := range o.values {
		if v := strip(c.resolve(o, a).plain); v != "" {
			values = append(values, v)
		}
	}
	return values
}
