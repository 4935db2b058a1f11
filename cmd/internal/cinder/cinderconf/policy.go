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
	"github.com/lockstep-storage/lockstep/api/text/userfile"
)

const policySection = "oslo_policy"

// copyPolicy copies the policy files that Cinder reads, because a node may not read Cinder's own. It
// fails if a rule cannot be honoured.
func (c *converter) copyPolicy() {
	s := c.all.find(policySection)
	files := auth.PolicyFiles{File: c.policyFile(s), Dirs: c.policyDirs(s), OldDefaults: c.usesOldDefaults(s)}
	if o := s.options["policy_default_rule"]; o != nil && c.valueOf(o) != "default" {
		c.warnLost(o, "only the rule named default stands in for a missing one")
	}

	// Read and check the rules.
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
	c.reportPolicyFindings(findings)
	if len(paths) == 0 && !files.OldDefaults {
		return
	}

	// Copy the files, and point the section auth to the copies.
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
			c.Auth.Policies = c.addSecretFile("policy"+filepath.Ext(path), text)
			continue
		}
		c.Auth.PolicyDirs = []string{filepath.Join(c.secrets, "policy.d")}
		name := fmt.Sprintf("%03d-%s", i, filepath.Base(path)) // the number keeps the order of all directories in one
		c.Files[filepath.Join(c.Auth.PolicyDirs[0], name)] = text
	}

	if len(paths) > 0 {
		c.warn("the policy of %s is copied to %s: from now on change the copies, on all nodes",
			strings.Join(paths, ", "), c.secrets)
	}
}

// reportPolicyFindings turns the findings about a policy into warnings, or into the error of the conversion.
func (c *converter) reportPolicyFindings(findings []auth.Finding) {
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
		next := errors.New("these rules of Cinder's policy cannot be honoured: " +
			"change them in a copy of Cinder's directory, and import that")
		c.err = cmp.Or(c.err, errors.Join(append(refused, next)...))
	}
}

// usesOldDefaults reports whether the file turns enforce_new_defaults off. Without the option, Cinder's behaviour
// depends on its release, so the conversion keeps the stricter new defaults.
func (c *converter) usesOldDefaults(s *section) bool {
	enforce := c.setting(s, "enforce_new_defaults")
	if enforce == "" && c.Auth != nil {
		c.warn("[oslo_policy] enforce_new_defaults is not set, " +
			"so only the roles member and admin will change volumes: " +
			"set auth.enforce_new_defaults to false if your users have others, such as _member_")
	}
	return enforce != "" && !IsTrue(enforce)
}

func (c *converter) policyFile(s *section) string {
	o := cmp.Or(s.options["policy_file"], c.all.find(commonSection).options["policy_file"])
	path := c.findFile(o, cmp.Or(c.valueOf(o), "policy.yaml"))
	if path != "" {
		return path
	}
	if o != nil {
		c.warn("%s names no file here, so the default policies apply: "+
			"if cinder-api has that file, put it beside cinder.conf and import again", o)
	} else if old := c.findFile(nil, "policy.json"); old != "" {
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
		names = c.allValues(o)
	}
	for _, name := range names {
		if dir := c.findFile(o, name); dir != "" {
			dirs = append(dirs, dir)
		} else if o != nil {
			c.warn("%s names no directory %.200q here: "+
				"if cinder-api has it, put it beside cinder.conf and import again", o, name)
		}
	}
	return dirs
}

// findFile returns the path of a file that an option names, or "". Like Cinder it looks beside each
// configuration file, the last one first. It does so for a missing absolute path too, because the
// operator may have copied Cinder's directory. The option may be nil.
func (c *converter) findFile(o *option, name string) string {
	// A file that cannot be looked at may exist, and reading it then names the cause.
	exists := func(path string) bool {
		_, err := os.Stat(path)
		return !errors.Is(err, os.ErrNotExist)
	}

	absolute := filepath.IsAbs(name)
	if absolute && exists(name) {
		return name
	}
	if absolute {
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

// allValues returns each value of an option whose lines all count.
func (c *converter) allValues(o *option) (values []string) {
	for _, a := range o.values {
		if v := strip(c.resolve(o, a).plain); v != "" {
			values = append(values, v)
		}
	}
	return values
}
