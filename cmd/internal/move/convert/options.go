package convert

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/lockstep-storage/lockstep/cmd/internal/move/plan"
)

// option returns an option of cinder.conf's [DEFAULT], or "" if it is not set.
func (c *converter) option(name string) string {
	return strings.TrimSpace(c.header.Config["DEFAULT"][name])
}

func (c *converter) number(name string) (n int64, set bool) {
	text := c.option(name)
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil && text != "" {
		c.notes.Addf(plan.Unfit, "cinder.conf: %s = %.40q is no number", name, text)
	}
	return n, err == nil
}

func isTrue(value string) bool {
	return slices.Contains([]string{"true", "yes", "on", "1"}, strings.ToLower(value))
}

// targets returns the replication targets of a backend's section, if the dump's cinder.conf has it.
func (c *converter) targets(section string) (sites []string, known bool) {
	options, known := c.header.Config[section]
	list := cmp.Or(options["replication_device"], c.header.Config["backend_defaults"]["replication_device"])
	return strings.FieldsFunc(list, func(r rune) bool { return r == ',' }), known
}

func (c *converter) noteHeader() {
	if isTrue(c.option("no_snapshot_gb_quota")) {
		c.notes.Addf(plan.Options, "no_snapshot_gb_quota: snapshots will count as gigabytes, so raise those limits")
	}
	if driver := c.option("quota_driver"); driver != "" && driver != "cinder.quota.DbQuotaDriver" {
		c.notes.Addf(plan.Options, "quota_driver = %s: only the limits in the database will count", driver)
	}
	if name := c.option("default_group_type"); name != "" {
		c.notes.Addf(plan.Options, "default_group_type = %s: there will be no default", name)
	}
	for _, u := range c.header.Unknown {
		c.notes.Addf(plan.UnknownData, "%s (rows: %d)", strings.TrimSuffix(u.Table+"."+u.Column, "."), u.Rows)
	}
}
