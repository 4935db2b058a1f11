// Package plan words what stands between a Cinder and Lockstep, and decides which step of a move
// each finding stops. Package convert makes the findings, so the plan and the import cannot disagree.
package plan

import (
	"fmt"
	"slices"
	"time"
)

// Plan says whether a cloud can move, and what its operator should know.
type Plan struct {
	CanImport bool           `json:"can_import"`
	CanFinish bool           `json:"can_finish"`
	At        time.Time      `json:"dumped_at"`
	Release   string         `json:"release"` // of OpenStack, as far as the schema tells
	Records   map[string]int `json:"records"` // that move, by kind
	Backends  []Backend      `json:"backends"`
	Findings  []Finding      `json:"findings"`
	Unknown   []string       `json:"unknown"` // what no dump can tell
}

// Backend is a cluster of Cinder, or a service outside clusters.
type Backend struct {
	Cinder   string `json:"cinder"`
	Cluster  string `json:"cluster"` // its name in the nodes' configuration
	Site     string `json:"site"`
	Services int    `json:"services"`
	Volumes  int    `json:"volumes"`
}

// Topic groups findings.
type Topic string

// The topics.
const (
	TopicRecords   Topic = "records"
	TopicFeatures  Topic = "features"  // in use, and missing or different in Lockstep
	TopicFailovers Topic = "failovers" // what Cinder's own have left wrong
)

// Effect is what a finding means for the move.
type Effect string

// The effects.
const (
	StopsImport Effect = "stops-import"
	StopsFinish Effect = "stops-finish" // it usually passes by itself
	Dropped     Effect = "dropped"      // the operator leaves it behind
	Informs     Effect = "none"
)

// Code names a kind of finding. Scripts depend on it.
type Code string

// Finding is all cases of one kind.
type Finding struct {
	Code     Code     `json:"code"`
	Topic    Topic    `json:"topic"`
	Effect   Effect   `json:"effect"`
	What     string   `json:"what"`
	Count    int      `json:"count"`
	Examples []string `json:"examples"` // may hold users' text, but no secret
	Remedy   string   `json:"remedy"`
	Drop     string   `json:"drop,omitempty"` // the name by which --drop leaves it behind

	Cases   []string `json:"cases"`             // all of them; Examples are the first
	Lasting int      `json:"lasting,omitempty"` // cases of [StopsFinish] that are not expected to end by themselves
}

// Catalogue returns every kind of finding, without cases.
func Catalogue() []Finding {
	return slices.Concat(
		about(TopicRecords, recordProblems(), unfinishedWork(), leftovers()),
		about(TopicFeatures, unsupportedFeatures(), differences()),
		about(TopicFailovers, failoverProblems()),
	)
}

func about(topic Topic, lists ...[]Finding) []Finding {
	all := slices.Concat(lists...)
	for i := range all {
		all[i].Topic = topic
	}
	return all
}

const (
	maxExamples     = 5
	maxListed       = 100 // where each case needs a remedy of its own
	maxExampleRunes = 300
)

// Notes collects findings. The plan sorts their cases, so the order of arrival does not matter.
type Notes map[Code]Finding

// Addf counts one case, and describes it.
func (n Notes) Addf(code Code, format string, args ...any) {
	f := n[code]
	f.Count++
	f.Cases = append(f.Cases, fmt.Sprintf("%.*s", maxExampleRunes, fmt.Sprintf(format, args...)))
	n[code] = f
}

// CountLasting notes that the case which was added last is not expected to end by itself.
func (n Notes) CountLasting(code Code) {
	f := n[code]
	f.Lasting++
	n[code] = f
}

// firstCases returns the cases that a plan shows without being asked for all.
func (f *Finding) firstCases() []string {
	if f.Code == AttachedVolumes { // an operator must see each before dropping it
		return f.Cases
	}
	most := maxExamples
	if f.Code == Options || f.Code == PolicyRules {
		most = maxListed
	}
	return f.Cases[:min(len(f.Cases), most)]
}

// Judge returns a plan with the findings and the verdict, given what the operator drops.
func (n Notes) Judge(drop []string) Plan {
	p := Plan{Records: map[string]int{}, Backends: []Backend{}, Findings: []Finding{}, Unknown: unknowable()}
	for _, f := range Catalogue() {
		noted := n[f.Code]
		f.Count = noted.Count
		f.Lasting = noted.Lasting
		f.Cases = slices.Compact(slices.Sorted(slices.Values(noted.Cases)))
		f.Examples = f.firstCases()
		if f.Drop != "" && slices.Contains(drop, f.Drop) { //mutant:one-drop-waives-all
			f.Effect = Dropped
		}
		if f.Count > 0 {
			p.Findings = append(p.Findings, f)
		}
	}
	p.CanImport = len(p.With(StopsImport)) == 0
	p.CanFinish = p.CanImport && len(p.With(StopsFinish)) == 0
	return p
}

// With returns the findings that have one of some effects.
func (p *Plan) With(effects ...Effect) []Finding {
	return slices.DeleteFunc(slices.Clone(p.Findings), func(f Finding) bool { return !slices.Contains(effects, f.Effect) })
}

// LastingBlockers returns the findings that would still stop the finish after Cinder has stopped.
func (p *Plan) LastingBlockers() []Finding {
	return slices.DeleteFunc(p.With(StopsFinish), func(f Finding) bool { return f.Lasting == 0 })
}

func unknowable() []string {
	return []string{
		"Where a driver really works. A mistyped target or an edited row can leave no sign.",
		"Whether a sign lasts. A failover that still runs looks like one that is stuck, so compare with a later dump.",
		"Whether the nodes serve each backend, and whether each volume and its replica exist. `lockstep import FILE` asks them while Cinder runs.",
		"Whether your driver runs in Lockstep. `lockstep driver verify` tries it.",
		"Which calls your clients make, and what the configuration and the policy files on Cinder's other machines say.",
	}
}
