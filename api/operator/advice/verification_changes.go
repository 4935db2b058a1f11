package advice

import (
	"fmt"
	"strings"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/fsm/explain"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// Changes says how old the last passes over the changes are. Neither text has a final period. The level is Good
// only if every volume has had a pass in time, and every snapshot at risk has been compared.
func Changes(c client.ComparedChanges) Sentence {
	isOff := c.State == string(preflight.VerificationOff)
	switch {
	case isOff && c.UncomparedSnapshots > 0:
		return Sentence{Level: Warn, Text: "off", More: "a forced failover would put " + explain.Count(c.UncomparedSnapshots, "snapshot") + " into error"}
	case isOff:
		return Sentence{Level: Unknown, Text: "off", More: "changes are not compared"}
	}

	s := Sentence{Level: Good, Text: "changes compared " + c.Age + " ago"}
	if c.Age == "" {
		s.Text = "changes not compared yet"
	}

	var details []string
	if c.AtRiskAge != "" && c.AtRiskAge != c.Age {
		details = append(details, "with snapshot mirroring "+c.AtRiskAge+" ago")
	}
	if c.Pending > 0 && c.Age != "" {
		details = append(details, "first pass pending for "+explain.Count(c.Pending, "replica"))
	}
	if c.UncomparedSnapshots > 0 {
		details = append(details, explain.Count(c.UncomparedSnapshots, "snapshot")+" not compared yet")
	}
	if c.Late > 0 {
		details = append(details, "late for "+explain.Count(c.Late, "replica"))
	}
	s.More = strings.Join(details, "; ")

	switch {
	case c.Late > 0, c.LateSnapshots > 0:
		s.Level = Warn
	case c.Age == "", c.Pending > 0, c.UncomparedSnapshots > 0:
		s.Level = Unknown
	}
	return s
}

// changesClause is [Changes] as a part of a longer sentence.
func changesClause(c client.ComparedChanges) Sentence {
	s := Changes(c)
	switch {
	case c.State != string(preflight.VerificationOn):
		s.Text = s.More
	case s.More != "":
		s.Text += " (" + s.More + ")"
	}
	s.More = ""
	return s
}

// lateChanges returns a clause about what is late, or "".
func lateChanges(c *client.ComparedChanges) string {
	switch {
	case c == nil:
	case c.Late > 0:
		return "the comparison of changes is late for " + explain.Count(c.Late, "replica")
	case c.LateSnapshots > 0:
		return fmt.Sprintf("the comparison of %s is late", explain.Count(c.LateSnapshots, "snapshot"))
	}
	return ""
}

// changesFacts is empty unless the cluster has replicas that its driver can verify.
func changesFacts(cl client.Cluster) []Fact {
	if cl.Coverage == nil || cl.Coverage.Changes == nil {
		return nil
	}
	fact := Fact{Name: FactVerification, Sentence: Changes(*cl.Coverage.Changes), concern: lateChanges(cl.Coverage.Changes)}
	if fact.concern != "" {
		fact.Task = taskShowVerification.In(cl.Name)
	}
	return []Fact{fact}
}
