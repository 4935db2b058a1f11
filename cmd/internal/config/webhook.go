package config

import (
	"fmt"
	"maps"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// Webhook configures one receiver of events.
type Webhook struct {
	URL        string        `yaml:"url"`
	Exec       string        `yaml:"exec"`        // program that gets each event on its standard input, instead of a URL
	SecretFile string        `yaml:"secret_file"` // file of the key that signs each event
	Events     []string      `yaml:"events"`      // kinds to send, see [fsm.EventKinds]; empty: all
	Expiry     time.Duration `yaml:"expiry"`      // age at which an event is given up; 0: see [Webhook.ExpiresAfter]
	CA         string        `yaml:"ca"`          // CA of the receiver's certificate; empty: the system's CAs
	Insecure   bool          `yaml:"insecure"`    // allow HTTP to other machines
}

// ExpiresAfter returns the age at which an event is given up.
func (w Webhook) ExpiresAfter() time.Duration {
	if w.Expiry == 0 {
		return 24 * time.Hour
	}
	return w.Expiry
}

// maxWebhooks is less than the number of webhooks whose position the state remembers.
const maxWebhooks = 16

func (v *validation) webhooks(webhooks map[string]Webhook) {
	v.check(len(webhooks) <= maxWebhooks, "webhooks", fmt.Sprint(len(webhooks), " webhooks"), fmt.Sprint("at most ", maxWebhooks))
	for _, name := range slices.Sorted(maps.Keys(webhooks)) {
		v.webhook(name, webhooks[name])
	}
}

func (v *validation) webhook(name string, w Webhook) {
	field := "webhooks." + name
	v.name(field, name, "")

	// The receiver is either a URL or a program.
	if w.Exec == "" {
		v.receiver(field+".url", w.URL, "https://alerts.example.org/lockstep", w.Insecure)
		v.check(filepath.IsAbs(w.SecretFile), field+".secret_file", w.SecretFile,
			"the absolute path of a file with the key that signs each event")
	} else {
		hasHTTPKeys := w.URL != "" || w.SecretFile != "" || w.CA != ""
		v.check(filepath.IsAbs(w.Exec) && !hasHTTPKeys, field+".exec", w.Exec,
			"the absolute path of a program, without url, secret_file and ca")
	}
	v.check(w.CA == "" || filepath.IsAbs(w.CA), field+".ca", w.CA, "the absolute path of a PEM file")

	kinds := fsm.EventKinds()
	for i, kind := range w.Events {
		v.check(slices.Contains(kinds, kind), fmt.Sprintf("%s.events[%d]", field, i), kind, "one of "+strings.Join(kinds, ", "))
	}
	if w.Expiry != 0 {
		v.duration(field+".expiry", w.Expiry, time.Minute, 30*24*time.Hour)
	}
}

// receiver checks the URL of a system that gets events or traces. An error shows only its
// beginning, because many receivers expect a token in the path.
func (v *validation) receiver(field, value, example string, insecure bool) {
	u, err := url.Parse(value)
	isHTTP := err == nil && (u.Scheme == "https" || u.Scheme == "http")
	if !isHTTP || u.Host == "" || u.User != nil {
		allowed := "the URL of the receiver without a user, as in " + example
		v.found = append(v.found, &FieldError{Field: field, Secret: value != "", Allowed: allowed})
		return
	}

	v.check(u.Scheme == "https" || insecure || loopback(u.Hostname()+":0"), field, u.Scheme+"://"+u.Host,
		"a URL that begins with https; 'insecure: true' also allows http to other machines, which can then read what the node sends")
}
