//go:build compat

package compat_test

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"strings"
)

var (
	// momentary matches what a record shows of the moment: measurements, and the last reports of members.
	momentary = regexp.MustCompile(`^/v1/failovers.*\.(index|members\[[^]]*\]\..*)$` +
		`|^/v1/clusters.*\.(index|replication|sites|old_sites|not_ready|age|at|\w+_at)\b`)

	// passing matches fields that a command prints only at times. The check of routes covers them.
	passing = regexp.MustCompile(`\.(old_sites|not_ready|unreached|past|waits_for|last_contact|stalled_since)\b`)

	elementName = regexp.MustCompile(`\[[^]]*\]`)
)

// walkJSON visits every value of decoded JSON. An element of a list goes by its name, so that the
// order does not matter.
func walkJSON(path string, value any, visit func(path string, value any)) {
	visit(path, value)
	for key, field := range fields(value) {
		walkJSON(path+"."+key, field, visit)
	}
	for _, element := range list(value) {
		walkJSON(path+"["+cmp.Or(text(element, "id"), text(element, "host"), text(element, "name"))+"]", element, visit)
	}
}

// records returns the fields and values that some routes show.
func (d *deployment) records(routes ...string) (offer, error) {
	o := offer{}
	for _, route := range routes {
		answer, err := d.read(route)
		if err != nil {
			return nil, err
		}
		walkJSON(route+" ", answer, func(path string, value any) {
			if momentary.MatchString(path) {
				return
			}
			o.add("%s", path)
			if reason, ok := value.(string); ok && strings.HasSuffix(path, ".reason") {
				value = strings.ReplaceAll(reason, "the primary site", primary) // since 0.7.0, sentences name that site so
			}
			if value != nil && fields(value) == nil && list(value) == nil { // a later version may fill what is null
				o.add("%s = %#v", path, value)
			}
		})
	}
	return o, nil
}

// command is a line of a script, and the exit code that it ends with.
type command struct {
	line string
	code int
}

// script returns commands of the manual of 0.6.0 that work with a filled deployment, and change nothing.
func script() []command {
	return []command{
		{"version", 0},
		{"status", 0},
		{"node list", 0},
		{"node member list", 0},
		{"node quorum show", 0},
		{"node quorum simulate --lose node1", 0},
		{"node autopilot get", 0},
		{"node log-level list", 0},
		{"cluster list", 0},
		{"cluster show " + cluster, 0},
		{"cluster site list", 0},
		{"history failovers list", 0},
		{"volume list", 0},
		{"volume show late", 0},
		{"volume snapshot list", 0},
		{"volume type list", 0},
		{"volume attachment list", 0},
		{"volume quota show admin", 0},
		{"security policy list", 0},
		{"upgrade status", 0},
		{"config validate missing.yaml", 1},
		{"failover " + cluster + " " + primary, 2}, // lacks --yes
		{"volume show missing", 3},
		{"failover " + cluster + " missing --yes", 3},
	}
}

// printed runs the script with the program of a version. It returns the fields that the commands
// print as JSON, or an error if one ends with another exit code.
func (d *deployment) printed(v version) (offer, error) {
	o := offer{}
	for _, c := range script() {
		out, err := d.lockstep(v, c.line+" -o json")
		if code := exitCode(err); code != c.code {
			return nil, errors.Join(fmt.Errorf("lockstep %s: exit code %d, want %d", c.line, code, c.code), err)
		}
		if c.code != 0 {
			continue
		}
		var document any
		if err := json.Unmarshal([]byte(out), &document); err != nil {
			return nil, fmt.Errorf("lockstep %s: %w", c.line, err)
		}
		walkJSON("", document, func(path string, _ any) {
			if !passing.MatchString(path) {
				o.add("lockstep %s: field %s", c.line, elementName.ReplaceAllString(path, "[]"))
			}
		})
	}
	return o, nil
}

// note returns what find sees, as soon as it sees anything.
func (d *deployment) note(what string, find func() (offer, error)) (o offer) {
	d.Helper()
	d.await("the nodes show their "+what, func() (err error) {
		o, err = find()
		return err
	})
	return o
}

// keeps waits until find sees all that it saw before. The test continues after a failure.
func (d *deployment) keeps(what string, before offer, find func() (offer, error)) {
	d.Helper()
	err := d.eventually("the "+what+" are as before", func() error {
		now, err := find()
		if err != nil {
			return err
		}
		return before.keptBy(now)
	})
	if err != nil {
		d.Error(err)
	}
}
