package cinderconf

import (
	"regexp"
	"strings"
)

// importedOption matches the options of [DEFAULT] that an import turns into records.
var importedOption = regexp.MustCompile(`^(default_volume_type|quota_(volumes|snapshots|gigabytes|groups)|per_volume_size_limit|use_default_quota_class)$`)

// leftovers names all that the conversion has not used: a section as a whole if none of it is
// used, and otherwise its options.
func (c *converter) leftovers() {
	for name, o := range c.all.find(commonSection).options {
		o.used = o.used || c.moveIn != nil && importedOption.MatchString(name)
	}
	var whole []string
	for _, key := range sortedKeys(c.all) {
		s := c.all[key]
		names := s.unused()
		switch {
		case len(names) == 0:
		case len(names) == len(s.options) && key != defaultsSection && key != "keystone_authtoken":
			whole = append(whole, s.label())
		default:
			c.warn("options of %s that are not converted: %s", s.label(), strings.Join(names, ", "))
		}
	}
	if len(whole) > 0 {
		c.warn("sections that are not converted: %s", strings.Join(whole, ", "))
	}
}

func (s *section) unused() (names []string) {
	for _, name := range sortedKeys(s.options) {
		switch o := s.options[name]; {
		case o.used:
		case optionName.MatchString(name):
			names = append(names, name)
		default:
			names = append(names, o.String())
		}
	}
	return names
}

// label names a section for a message.
func (s *section) label() string {
	if s.name != validName(s.name) {
		return "the section at " + s.String()
	}
	return "[" + s.name + "]"
}
