// Package cinderconf turns the configuration of cinder-volume into that of a node.
package cinderconf

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"gopkg.in/ini.v1"

	"github.com/lockstep-storage/lockstep/driverhost/process"
)

// Result is the part of a node's configuration that a cinder.conf decides.
type Result struct {
	Auth     *Auth     `yaml:"auth,omitempty"` // nil without Keystone
	Backends []Backend `yaml:"backends"`

	// Files are the secrets of the options, by the path of the file that must hold each.
	Files map[string]string `yaml:"-"`

	// Warnings say what the operator must add.
	Warnings []string `yaml:"-"`
}

// Auth authenticates users at the Keystone that Cinder uses.
type Auth struct {
	Mode     string `yaml:"mode"`
	Keystone struct {
		AuthURL       string `yaml:"auth_url"`
		Username      string `yaml:"username"`
		PasswordFile  string `yaml:"password_file"`
		UserDomain    string `yaml:"user_domain,omitempty"`
		Project       string `yaml:"project,omitempty"`
		ProjectDomain string `yaml:"project_domain,omitempty"`
	} `yaml:"keystone"`
}

// Backend is one section of enabled_backends.
type Backend struct {
	Name    string            `yaml:"name"`
	Cluster string            `yaml:"cluster,omitempty"`
	Driver  string            `yaml:"driver"`
	Targets []string          `yaml:"targets,omitempty"`
	Secrets map[string]string `yaml:"secrets,omitempty"`
	Options map[string]any    `yaml:"options"`
}

// Convert reads a cinder.conf. The program driver hosts Cinder's drivers, and secrets is
// the directory for the files of passwords.
func Convert(content []byte, driver, secrets string) (Result, error) {
	file, err := ini.LoadSources(ini.LoadOptions{
		AllowShadows: true, AllowDuplicateShadowValues: true, AllowPythonMultilineValues: true, IgnoreInlineComment: true,
		KeyValueDelimiters: "=:", UnescapeValueDoubleQuotes: true,
	}, content)
	if err != nil {
		return Result{}, unreadable(content, err)
	}
	r := Result{Files: map[string]string{}}
	common := file.Section(ini.DefaultSection)
	names := common.Key("enabled_backends").Strings(",")
	if len(names) == 0 {
		return r, errors.New("enabled_backends: names no backend")
	}
	for _, name := range names {
		section, err := file.GetSection(name)
		if err != nil {
			return r, fmt.Errorf("enabled_backends: %q has no section", name)
		}
		if err := inherit(section, file.Section("backend_defaults")); err != nil {
			return r, fmt.Errorf("[backend_defaults]: %w", err)
		}
		b, err := r.backend(section, driver, secrets)
		if err != nil {
			return r, fmt.Errorf("[%s]: %w", name, err)
		}
		if more := referenced(section, common); len(more) > 0 {
			b.Options["sections"] = map[string]any{ini.DefaultSection: more}
		}
		if cluster := common.Key("cluster").String(); cluster != "" {
			b.Cluster = cluster + "@" + name
		}
		r.Backends = append(r.Backends, b)
	}
	r.keystone(file.Section("keystone_authtoken"), secrets)
	return r, nil
}

// unreadable returns a syntax error with the number of its line. The parser's error quotes the
// line, which may hold a password.
func unreadable(content []byte, err error) error {
	for i, line := range strings.Split(string(content), "\n") {
		if line = strings.TrimSpace(line); line != "" && strings.HasSuffix(strings.TrimSpace(err.Error()), ": "+line) {
			return fmt.Errorf("line %d is neither [section] nor option = value", i+1)
		}
	}
	return errors.New("it is not a valid INI file")
}

// reference finds the names of other options in a value, such as $my_ip.
var reference = regexp.MustCompile(`\$\{?(\w+)`)

// referenced returns the options of [DEFAULT] that a backend needs: my_ip, which many drivers
// read, and those that values refer to. It leaves out secrets.
func referenced(section, common *ini.Section) map[string]string {
	found, texts := map[string]string{}, []string{"$my_ip"}
	for _, key := range section.Keys() {
		texts = append(texts, key.ValueWithShadows()...)
	}
	for i := 0; i < len(texts); i++ {
		for _, match := range reference.FindAllStringSubmatch(texts[i], -1) {
			name := match[1]
			if _, known := found[name]; !known && common.HasKey(name) && !secret(name, common.Key(name).String()) {
				found[name] = common.Key(name).String()
				texts = append(texts, found[name])
			}
		}
	}
	return found
}

// embedded finds a password inside a URL or a list of mount options.
var embedded = regexp.MustCompile(`://[^/\s]*:[^/\s]*@|(?i)pass(word)?=`)

// secret reports whether an option must go into a file.
func secret(name, value string) bool {
	return value != "" && (password(name) || embedded.MatchString(value))
}

// password reports whether the host of Cinder's drivers takes an option's value as it is. The
// options for private keys hold paths.
func password(name string) bool {
	return process.IsSecret(name) && !strings.HasSuffix(name, "private_key") && !strings.HasSuffix(name, "cert_key")
}

// inherit adds the options that a section leaves to those for all backends.
func inherit(section, defaults *ini.Section) error {
	for _, key := range defaults.Keys() {
		if section.HasKey(key.Name()) {
			continue
		}
		for _, value := range key.ValueWithShadows() {
			if _, err := section.NewKey(key.Name(), value); err != nil { // a further value of an option is added
				return err
			}
		}
	}
	return nil
}

// defaultDriver is Cinder's default for volume_driver.
const defaultDriver = "cinder.volume.drivers.lvm.LVMVolumeDriver"

// rbdDriver is the driver that has a host program of its own, beside the one for all drivers.
const rbdDriver = "cinder.volume.drivers.rbd.RBDDriver"

func (r *Result) backend(section *ini.Section, driver, secrets string) (Backend, error) {
	b := Backend{Name: section.Name(), Driver: driver, Secrets: map[string]string{}, Options: map[string]any{}}
	for _, key := range section.Keys() {
		name, value := key.Name(), key.String()
		switch {
		case name == "replication_device":
		case secret(name, value):
			r.hide(&b, name, value, secrets)
		default:
			b.Options[name] = value
		}
	}
	if b.Options["volume_driver"] == nil {
		b.Options["volume_driver"] = defaultDriver
	}
	identities := map[string]string{"default": identity(b.Options)}
	if section.HasKey("replication_device") {
		devices, err := r.devices(&b, section.Key("replication_device").ValueWithShadows(), secrets)
		if err != nil {
			return b, fmt.Errorf("replication_device: %w", err)
		}
		for i, id := range b.Targets {
			identities[id] = identity(devices[i])
		}
		b.Options["replication_device"] = devices
	}
	if b.Options["volume_driver"] == rbdDriver {
		b.Driver = filepath.Join(filepath.Dir(driver), "rbddriver.py") // it reads the identities from Ceph
		return b, nil
	}
	b.Options["identities"] = identities
	for _, id := range append([]string{"default"}, b.Targets...) {
		if identities[id] == "" {
			r.Warnings = append(r.Warnings, fmt.Sprintf("backend %s: set identities.%s, for example to the serial number of that storage", b.Name, id))
		}
	}
	return b, nil
}

// devices returns the replication devices of a backend, without their secrets, and adds the
// backend's targets.
func (r *Result) devices(b *Backend, texts []string, secrets string) (all []map[string]any, err error) {
	for _, text := range texts {
		device, err := parseDevice(text)
		if err != nil {
			return nil, err
		}
		id := fmt.Sprint(device["backend_id"])
		if slices.Contains(b.Targets, id) {
			return nil, fmt.Errorf("backend_id %q occurs twice", id)
		}
		for name, value := range device {
			if secret(name, fmt.Sprint(value)) {
				r.hide(b, id+"."+name, fmt.Sprint(value), secrets) // the host of Cinder's drivers adds it to the device
				delete(device, name)
			}
		}
		b.Targets, all = append(b.Targets, id), append(all, device)
	}
	return all, nil
}

// hide puts the value of an option into a file in the directory secrets.
func (r *Result) hide(b *Backend, name, value, secrets string) {
	path := filepath.Join(secrets, b.Name+"-"+name)
	if password(name[strings.LastIndex(name, ".")+1:]) { // without the site
		value = unescape(value)
	}
	b.Secrets[name], r.Files[path] = path, value
}

// unescape returns a value as Cinder reads it: there, $ alone would refer to another option.
func unescape(value string) string { return strings.NewReplacer("$$", "$", `\$`, "$").Replace(value) }

// parseDevice reads the value of a replication_device: key:value,key:value. A value may
// contain colons.
func parseDevice(text string) (map[string]any, error) {
	device := map[string]any{}
	for i, pair := range strings.Split(text, ",") {
		key, value, ok := strings.Cut(strings.TrimSpace(pair), ":")
		if !ok {
			return nil, fmt.Errorf("part %d is not of the form key:value", i+1) // it may be the end of a password
		}
		device[key] = value
	}
	if device["backend_id"] == nil {
		return nil, errors.New("backend_id is missing")
	}
	return device, nil
}

// identity returns what distinguishes the storage of a site in its options, or "".
func identity(options map[string]any) string {
	for _, name := range []string{"san_ip", "mvip", "nas_host", "rbd_ceph_conf", "conf"} {
		if value, ok := options[name].(string); ok && value != "" && !strings.Contains(value, "$") {
			return value
		}
	}
	return ""
}

func (r *Result) keystone(section *ini.Section, secrets string) {
	url := cmp.Or(section.Key("auth_url").String(), section.Key("www_authenticate_uri").String())
	if url == "" || !section.HasKey("username") {
		return
	}
	path := filepath.Join(secrets, "keystone-password")
	r.Files[path] = unescape(section.Key("password").String())
	a := &Auth{Mode: "keystone"}
	a.Keystone.AuthURL, a.Keystone.Username, a.Keystone.PasswordFile = url, section.Key("username").String(), path
	a.Keystone.UserDomain, a.Keystone.ProjectDomain = section.Key("user_domain_name").String(), section.Key("project_domain_name").String()
	a.Keystone.Project = section.Key("project_name").String()
	r.Auth = a
}
