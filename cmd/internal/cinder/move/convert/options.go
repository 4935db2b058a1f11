package convert

import (
	"cmp"
	"strconv"
	"strings"

	"github.com/lockstep-storage/lockstep/api/auth"
	"github.com/lockstep-storage/lockstep/api/scheduler"
	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/cinderconf"
	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/move/plan"
)

// option returns an option of cinder.conf's [DEFAULT], or "" if it is not set.
func (c *converter) option(name string) string {
	return strings.TrimSpace(c.header.Config["DEFAULT"][name])
}

// number returns a numeric option of [DEFAULT]. It adds a finding for a value that is not a number.
func (c *converter) number(name string) (n int64, set bool) {
	text := c.option(name)
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil && text != "" {
		c.notes.Addf(plan.Unfit, "cinder.conf: %s = %.40q is no number", name, text)
	}
	return n, err == nil
}

func (c *converter) targets(section string) (sites []string, known bool) {
	return Targets(c.header.Config, section)
}

// Targets returns the replication targets of a backend's section, if a [Cloud.Config] has that section.
func Targets(config map[string]map[string]string, section string) (sites []string, known bool) {
	options, known := config[section]
	list := cmp.Or(options["replication_device"], config["backend_defaults"]["replication_device"])
	return strings.FieldsFunc(list, func(r rune) bool { return r == ',' }), known
}

// noteHeader adds the findings about the dump's header: the configuration, the policy files and unknown tables.
func (c *converter) noteHeader() {
	c.noteLosses()
	c.notePolicy()
	for _, u := range c.header.Unknown {
		c.notes.Addf(plan.UnknownData, "%s (rows: %d)", strings.TrimSuffix(u.Table+"."+u.Column, "."), u.Rows)
	}
}

// noteLosses names the options that Lockstep does not honour.
func (c *converter) noteLosses() {
	for _, l := range cinderconf.Losses() {
		for section, options := range c.header.Config {
			isInSection := l.Section == section || l.Section == cinderconf.EachBackend
			if isInSection && l.Applies(options[l.Option]) {
				c.notes.Addf(plan.Options, "[%s] %s: %s", section, l.Option, l.Then)
			}
		}
	}

	schedulerClasses := map[string][]string{
		"scheduler_default_filters":  scheduler.Filters(),
		"scheduler_default_weighers": scheduler.Weighers(),
	}
	for option, known := range schedulerClasses {
		for _, name := range cinderconf.UnknownClasses(c.option(option), known) {
			c.notes.Addf(plan.Options, "[DEFAULT] %s: volumes will be placed without %s", option, name)
		}
	}

	if driver := c.header.Config["oslo_messaging_notifications"]["driver"]; driver != "" && driver != "noop" {
		c.notes.Addf(plan.Notifications, "driver = %s", driver)
	}
}

// notePolicy checks Cinder's policy files with the evaluator that the nodes use.
func (c *converter) notePolicy() {
	enforce := c.header.Config["oslo_policy"]["enforce_new_defaults"]
	files := auth.PolicyFiles{OldDefaults: enforce != "" && !cinderconf.IsTrue(enforce)}
	contents := map[string][]byte{}
	for _, file := range c.header.Policy {
		files.More = append(files.More, file.Path)
		contents[file.Path] = file.Content
		if hasRules(file.Content) {
			c.notes.Addf(plan.Policy, "%s", file.Path)
		}
	}

	findings, err := auth.CheckPolicies(files, func(path string) ([]byte, error) { return contents[path], nil })
	if err != nil {
		c.notes.Addf(plan.PolicyRules, "%v", err)
	}
	for _, f := range findings {
		if f.Kind == auth.Refused {
			c.notes.Addf(plan.PolicyRules, "%s", f)
		}
	}
}

// hasRules is false for the sample that packages install, which has only comments.
func hasRules(content []byte) bool {
	p, err := auth.ParsePolicies("", content)
	return err != nil || p.Digest() != ""
}
