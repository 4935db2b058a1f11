package advice

import (
	"cmp"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
)

// The sentences of this file are for the reports on single volumes and instances. In those for a row of a list,
// Text is a word or two, and More has the details.

// InstanceProtection says how one instance is protected.
func InstanceProtection(r client.InstanceReport) Sentence {
	name := cmp.Or(r.Name, r.ID)
	s := Verdict(r.Verdict)
	switch r.Verdict {
	case client.ProtectionUnknown:
		s.Text = "It is unknown whether instance " + name + " is protected."
	case client.ProtectionExempt:
		s.Text = "Instance " + name + " is exempt by the type of its volumes."
	default:
		s.Text = "Instance " + name + " is " + s.Text + "."
	}
	return s.with(checkAgeNote(r.CheckAge))
}

// Instance is the row of an instance.
func Instance(s client.ServerProtection) Sentence {
	row := Verdict(s.Verdict)
	for _, cause := range s.Causes {
		row.More = join("; ", row.More, cause.Message)
	}
	return row
}

// InstanceSteps returns each cause of an instance, and each condition of its disks, with its remedy.
func InstanceSteps(r client.InstanceReport) (steps []Step) {
	for _, cause := range r.Causes {
		if isCondition(cause.Code) && len(r.Disks) > 0 {
			continue // it follows below, with its volume
		}
		step := Protect(client.SharedCause{Cause: cause})
		step.Subject = "Cause"
		step.Detail = cause.Detail
		step.Task = step.Task.filled("$instance", r.ID)
		steps = append(steps, step)
	}
	for _, disk := range r.Disks {
		for _, step := range ConditionSteps(disk.ID, disk.Conditions) {
			if !step.Continuation {
				step.Subject = cmp.Or(disk.Name, disk.ID)
			}
			steps = append(steps, step)
		}
	}
	return steps
}

// Instances counts the instances of a list by their protection. It is not Good without Nova, which may have more.
func Instances(list client.InstanceList) Sentence {
	p := client.Protection{Verdict: client.Protected, ServerCounts: list.Counts, NovaAnswered: len(list.Unread) == 0}
	switch {
	case list.Counts == client.ProtectionCount{} && p.NovaAnswered:
		return say(Unknown, "There are no instances.")
	case list.Counts == client.ProtectionCount{}:
		return say(Warn, "It is unknown which instances exist.")
	case list.Counts.Unprotected > 0:
		p.Verdict = client.Unprotected
	case list.Counts.Unknown > 0, !p.NovaAnswered:
		p.Verdict = client.ProtectionUnknown
	case list.Counts.Protected == 0:
		return say(Unknown, "%s exempt by volume type.", countWithVerb(0, list.Counts.Exempt))
	}
	s := Protection(p)
	return s.with(join(" ", s.More, checkAgeNote(list.CheckAge)))
}

func checkAgeNote(age string) string {
	if age == "" {
		return ""
	}
	return "Whether Nova can recover an instance was checked " + age + " ago."
}

// Unread says why a part of a report is missing. It is empty if the part was read.
func Unread(all []client.UnreadPart, part string) string {
	found, _ := find(all, func(u client.UnreadPart) bool { return u.Part == part })
	return found.Why
}

// Disk is the row of a volume or a disk.
func Disk(v client.VolumeProtection) Sentence {
	row := diskProtection(v)
	conditions := Conditions(v.Conditions)
	if conditions.Text == "" {
		return row
	}
	conditions.Level = slices.MinFunc([]Level{conditions.Level, row.Level}, CompareUrgency)
	return conditions.with(join(": ", row.Text, row.More))
}

func diskProtection(v client.VolumeProtection) Sentence {
	if v.Target != "" {
		return Verdict(v.Verdict).with(join(", ", "replicates to "+v.SiteName(v.Target), behind(v.Lag)))
	}
	return Verdict(v.Verdict).with(join(": ", v.Cause.Message, v.Cause.Detail))
}

func behind(lag string) string {
	if lag == "" {
		return ""
	}
	return lag + " behind"
}

// Replica is the row of one replica.
func Replica(r client.Replica) Sentence {
	s := Verdict(r.Verdict).with(join(": ", r.Cause.Message, r.Cause.Detail))
	if r.Lag != "" {
		s.More = join("; ", s.More, behind(r.Lag)+", with every write from before "+r.RecoveryPoint.UTC().Format(time.DateTime)+" UTC")
	}
	return s
}

// ReplicaVerification says when a replica was compared with its volume. It is empty if there is nothing to compare.
func ReplicaVerification(r client.Replica) (text string) {
	if r.Verification != "" {
		text = "verification: " + r.Verification
	}
	if !r.VerifiedAt.IsZero() {
		text += ", last found equal on " + formatMinute(r.VerifiedAt)
	}
	if !r.ChangesComparedAt.IsZero() {
		text += ", changes compared until " + formatMinute(r.ChangesComparedAt)
	}
	return text
}

// Attachment is the row of an attachment.
func Attachment(n client.Naming, a client.DiskAttachment) Sentence {
	switch {
	case a.Stale:
		return say(Warn, "stale").with("connected to " + n.SiteName(a.Site) + ", which a failover has left")
	case a.Site == "":
		return Sentence{Text: a.Status, More: "not connected"}
	}
	return Sentence{Text: a.Status, More: "connected to " + n.SiteName(a.Site)}
}

// DrillFinding is the row of what one drill has found. It is Good only if that drill still vouches for its subject.
func DrillFinding(f client.DrillFinding) Sentence {
	switch {
	case f.Problem != "":
		return say(Bad, "failed").with(f.Problem)
	case f.DrillFailed:
		return Sentence{Text: "passed", More: "another part of that drill has failed"}
	case f.Unchecked:
		return Sentence{Text: client.TwinStarted, More: "no console pattern has shown that its guest boots"}
	case f.Outdated:
		return Sentence{Text: "passed", More: "before the last switch, or with a past recovery point"}
	}
	return say(Good, "passed")
}

// DrilledCopy says what a drill has done with the copy of a volume.
func DrilledCopy(v client.DrilledVolume) string {
	var text string
	switch {
	case !v.Copied:
		text = "not copied"
	case v.Writable && v.Equal:
		text = "copied, writable, equal"
	case v.Writable:
		text = "copied, writable, not equal"
	case v.Equal:
		text = "copied, not writable, equal"
	default:
		text = "copied, not writable, not equal"
	}
	text = join(", ", text, behind(v.Age))
	if !v.PointAt.IsZero() {
		text += ", as of " + v.PointAt.UTC().Format(time.DateTime) + " UTC"
	}
	return text
}

// LastDrillOf sums up the drills of a volume.
func LastDrillOf(v client.VolumeReport) Sentence {
	if why := Unread(v.Unread, client.PartDrills); why != "" {
		return say(Warn, "unknown").with(why)
	}
	last, found := LastDrill(v.Drills)
	if !found {
		return say(Unknown, "not tested").with("no recent drill has tested it since the last switch")
	}
	when := "at " + last.SiteName(last.Site)
	if !last.At.IsZero() {
		when += " on " + formatMinute(last.At)
	}
	s := DrillFinding(last)
	return s.with(join(": ", when, s.More))
}

// LastDrill returns the finding that speaks for a volume: a failure in the last drill of any site, or else the newest
// one. The findings come newest first. It reports false if none counts.
func LastDrill(findings []client.DrillFinding) (last client.DrillFinding, found bool) {
	var sites []string
	for _, f := range findings {
		if f.Outdated || slices.Contains(sites, f.Site) {
			continue
		}
		if f.Problem != "" {
			return f, true
		}
		if len(sites) == 0 {
			last = f
		}
		sites = append(sites, f.Site)
	}
	return last, len(sites) > 0
}
