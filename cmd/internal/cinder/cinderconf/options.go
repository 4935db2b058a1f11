package cinderconf

import (
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

var (
	// optionName matches what can be the name of an option. Other text before an equals sign may
	// be a piece of a credential.
	optionName = regexp.MustCompile(`^\w[\w-]{0,79}$`)
	// stray matches a continued line that was probably meant as an option or a comment.
	stray = regexp.MustCompile(`^([#;]|\w+\s*=|\[[\w.-]+\]$)`)
)

// isMultiValued reports whether every line of an option counts, and not only the last. SEVERAL in
// driverhost/cinder/surroundings.py has the same names.
func isMultiValued(name string) bool {
	return slices.Contains([]string{
		"replication_device", "netapp_replication_aggregate_map", "excluded_domain_ip",
		"vmware_cluster_name", "vmware_storage_profile", "u4p_failover_target",
	}, name)
}

// optionsWithDefaults returns the options of a section, and those that it leaves to [backend_defaults].
func (c *converter) optionsWithDefaults(s *section) map[string]*option {
	// Cinder still reads these older names, so a section that has one does not inherit the newer.
	older := map[string]string{
		"target_ip_address":             "iscsi_ip_address",
		"target_port":                   "iscsi_port",
		"target_helper":                 "iscsi_helper",
		"target_prefix":                 "iscsi_target_prefix",
		"target_protocol":               "iscsi_protocol",
		"target_secondary_ip_addresses": "iscsi_secondary_ip_addresses",
	}
	options := map[string]*option{}
	for name, o := range c.all.find(defaultsSection).options {
		c.work++
		if s.options[older[name]] == nil {
			options[name] = o
		}
	}
	maps.Copy(options, s.options)
	return options
}

// driverOptions returns options in the form that the host of Cinder's drivers takes. It gives the
// credentials to the backend's secrets, with prefix before their names.
func (c *converter) driverOptions(b *Backend, prefix string, options map[string]*option) map[string]any {
	carried := map[string]any{}
	for _, name := range sortedKeys(options) {
		o := options[name]
		switch {
		case c.err != nil:
			return carried
		case !optionName.MatchString(name):
			o.used = true
			c.work += optionWork
			c.warn("%s is left out: the text before its = or : is not the name of an option", o)
			continue
		case isMultiValued(name):
			c.putLines(b, carried, prefix, o)
		default:
			c.putOption(b, carried, prefix, name, c.resolve(o, o.last()))
		}
		c.warnOfPitfalls(o)
	}
	return carried
}

// putLines adds an option whose lines all count. If one has a credential, each goes into a file.
func (c *converter) putLines(b *Backend, into map[string]any, prefix string, o *option) {
	var lines []string
	hidden := false
	for _, a := range o.values {
		v := c.resolve(o, a)
		lines = append(lines, v.template)
		hidden = hidden || v.secretIn(o.name)
	}
	if !hidden {
		into[o.name] = lines
		return
	}
	for i, line := range slices.DeleteFunc(lines, func(line string) bool { return strip(line) == "" }) {
		name := prefix + o.name + "." + strconv.Itoa(i+1)
		b.Secrets[name] = c.addSecretFile(b.Name+"-"+name, line)
	}
}

// warnOfPitfalls warns where Cinder may read an option differently from what its author intended.
func (c *converter) warnOfPitfalls(o *option) {
	last := o.last()
	c.work += len(o.values)
	differsFromLast := func(a *assignment) bool { return !slices.Equal(a.lines, last.lines) }
	if !isMultiValued(o.name) && slices.ContainsFunc(o.values, differsFromLast) {
		c.warn("%s is set more than once: as in Cinder, this last value counts", o)
	}
	if slices.ContainsFunc(last.lines[1:], stray.MatchString) {
		c.warn("%s: as in Cinder, the indented lines below it are part of its value", o)
	}
	if o.name != strings.ToLower(o.name) {
		c.warn("%s: the letter case of an option counts in Cinder, so this is not %s", o, strings.ToLower(o.name))
	}
}
