// Package openrc logs in to Keystone as the command openstack does: with the variables of an
// openrc file, or with the entry of clouds.yaml that OS_CLOUD names. Its errors contain no
// secret.
package openrc

import (
	"cmp"
	"fmt"
	"path/filepath"
	"strings"
)

// Settings say where and how a user logs in. A setting has the name of its key in
// clouds.yaml, and its variable is that name in capitals after OS_.
type Settings struct {
	getenv func(string) string
	cloud  cloud // zero without OS_CLOUD
}

// Find returns the settings of an environment. They are nil if it has neither OS_CLOUD nor
// OS_AUTH_URL.
func Find(getenv func(string) string) (s *Settings, err error) {
	if name := getenv("OS_CLOUD"); name != "" {
		c, err := findCloud(getenv, name)
		if err != nil {
			return nil, fmt.Errorf("OS_CLOUD %q: %w", name, err)
		}
		return &Settings{getenv: getenv, cloud: c}, nil
	}
	if getenv("OS_AUTH_URL") != "" {
		s = &Settings{getenv: getenv}
	}
	return s, nil
}

// value returns the first of the settings that has a value. A variable wins over the file.
func (s *Settings) value(keys ...string) string {
	return cmp.Or(s.variable(keys), first(s.cloud.top, keys), first(s.cloud.auth, keys))
}

// own is value for projects, domains and tokens. For these, openstack lets the file's
// section auth win over a variable.
func (s *Settings) own(keys ...string) string {
	return cmp.Or(first(s.cloud.auth, keys), s.value(keys...))
}

func (s *Settings) variable(keys []string) (value string) {
	for _, key := range keys {
		value = cmp.Or(value, s.getenv(variableOf(key)))
	}
	return value
}

func first(values map[string]string, keys []string) (value string) {
	for _, key := range keys {
		value = cmp.Or(value, values[key])
	}
	return value
}

func variableOf(key string) string { return "OS_" + strings.ToUpper(key) }

// name returns what the user calls a setting.
func (s *Settings) name(key string) string {
	if s.cloud.name == "" || s.getenv(variableOf(key)) != "" {
		return variableOf(key)
	}
	return fmt.Sprintf("%s of cloud %q in %s", key, s.cloud.name, s.cloud.file)
}

func (s *Settings) missing(key string) error { return fmt.Errorf("%s is missing", s.name(key)) }

// path returns a setting that names a file, which may begin with ~/.
func (s *Settings) path(key string) string {
	if rest, ok := strings.CutPrefix(s.value(key), "~/"); ok {
		return filepath.Join(s.getenv("HOME"), rest)
	}
	return s.value(key)
}
