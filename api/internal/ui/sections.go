package ui

import (
	"net/url"
	"slices"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
)

// A section shows its first rows, folds the following ones, and only counts the rest. So a page stays short on a phone.
const (
	openRows   = 5
	foldedRows = 200
)

// section is a list with a heading.
type section struct {
	ID, Title string
	Total     int // may exceed the rows

	Open, Folded []item

	Empty    string   // stands for a list without rows
	Problems []string // why rows may be missing, or what else is wrong
	Beyond   string   // where to find the rows that the page lacks

	Notes    []string // below the rows
	Buttons  []button // likewise
	TimeForm string   // the path of the form that selects a recovery point by its time, if it has one
}

// item is a row of a [section].
type item struct {
	Say        advice.Sentence // Text is a word or two
	Name, Link string
	Detail     string // below the name
	Note       string // below Say.More
	Buttons    []button
}

// filled returns the section with rows, of which it shows the first open ones.
func (s section) filled(rows []item, open int) section {
	s.Total = max(s.Total, len(rows))
	open = min(open, len(rows))
	s.Open = rows[:open]
	s.Folded = rows[open:min(len(rows), open+foldedRows)]
	return s
}

// Lacking counts the rows that the page does not have.
func (s section) Lacking() int { return s.Total - len(s.Open) - len(s.Folded) }

// buttons returns those of the section and of its rows.
func (s section) buttons() []button {
	all := slices.Clone(s.Buttons)
	for _, row := range slices.Concat(s.Open, s.Folded) {
		all = append(all, row.Buttons...)
	}
	return all
}

// urgentItemsFirst keeps the order of rows that are equally urgent.
func urgentItemsFirst(rows []item) []item {
	slices.SortStableFunc(rows, func(a, b item) int { return advice.CompareUrgency(a.Say.Level, b.Say.Level) })
	return rows
}

// volumePath also leads to the instance of a disk that Nova keeps itself.
func volumePath(id string) string   { return recordPath("volumes", id) }
func instancePath(id string) string { return recordPath("instances", id) }

// recordPath returns "" for a record of a project that the user may not see.
func recordPath(kind, id string) string {
	if client.IsHidden(id) {
		return ""
	}
	return root + "/" + kind + "/" + url.PathEscape(id)
}

func drillPath(id string) string    { return root + "/drills/" + url.PathEscape(id) }
func failoverPath(id string) string { return root + "/failovers/" + url.PathEscape(id) }
func runPath(id string) string      { return root + "/runs/" + url.PathEscape(id) }
