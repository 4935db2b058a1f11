package advice

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// namesPerCause is how many instances a [client.RunCause] names.
const namesPerCause = 5

var idInText = regexp.MustCompile(`[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}`)

// RunCauses groups the instances that have a problem. Those that the run has given up come first, and then the
// largest groups.
//
// Two problems have the same cause if they differ only in IDs that no other instance's problem has, such as those of
// the instance and its port. The ID of a network or an image that several share keeps them apart from the others.
func RunCauses(servers []client.RunServer) []client.RunCause {
	// Many instances have the very same text, so search each text once.
	uses := map[string]int{}
	for _, s := range servers {
		uses[s.Problem]++
	}
	delete(uses, "")
	general := withoutUniqueIDs(uses)

	var causes []client.RunCause
	places := map[[2]string]int{}
	for _, s := range servers {
		if s.Problem == "" {
			continue
		}
		key := [2]string{causeState(&s), general[s.Problem]}
		i, isKnown := places[key]
		if isKnown {
			causes[i].Problem = general[s.Problem]
		} else {
			i = len(causes)
			places[key] = i
			causes = append(causes, client.RunCause{State: causeState(&s), Problem: s.Problem})
		}

		c := &causes[i]
		c.Count++
		if len(c.Examples) < namesPerCause {
			c.Examples = append(c.Examples, cmp.Or(s.Name, s.ID))
		}
	}

	slices.SortStableFunc(causes, func(a, b client.RunCause) int {
		return cmp.Or(cmp.Compare(urgencyOf(b), urgencyOf(a)), cmp.Compare(b.Count, a.Count))
	})
	return causes
}

// withoutUniqueIDs returns each text with "ID" for the IDs of a single instance. Uses counts the instances by text.
func withoutUniqueIDs(uses map[string]int) map[string]string {
	instancesWith := map[string]int{}
	for text, count := range uses {
		ids := idInText.FindAllString(text, -1)
		slices.Sort(ids)
		for _, id := range slices.Compact(ids) {
			instancesWith[id] += count
		}
	}

	general := map[string]string{}
	for text := range uses {
		general[text] = idInText.ReplaceAllStringFunc(text, func(id string) string {
			if instancesWith[id] == 1 {
				return "ID"
			}
			return id
		})
	}
	return general
}

// causeState joins the states in which a run still works on an instance, because a retry passes through several.
func causeState(s *client.RunServer) string {
	switch s.State {
	case client.ServerStopping, client.ServerStopped, client.ServerMoving:
		return client.ServerWaiting
	}
	return s.State
}

func urgencyOf(c client.RunCause) int {
	switch c.State {
	case client.ServerFailed, client.ServerBlocked:
		return 2
	case client.ServerWaiting:
		return 1
	}
	return 0
}

// RunCause says how many instances share a cause, as in "47 instances failed (a, b, c, d, e, ...)". More has the cause.
func RunCause(c client.RunCause) Sentence {
	names := strings.Join(c.Examples, ", ")
	if c.Count > len(c.Examples) {
		names += ", ..."
	}
	level := Warn
	if c.State == client.ServerFailed || c.State == client.ServerBlocked {
		level = Bad
	}
	return say(level, "%s %s (%s)", explain.Count(c.Count, "instance"), c.State, names).with(c.Problem)
}

// mainCause describes the first cause of a run that keeps several instances down, or is zero.
func mainCause(r client.Run) Finding {
	i := slices.IndexFunc(r.Causes, func(c client.RunCause) bool { return c.Count > 1 && urgencyOf(c) > 0 })
	if i < 0 {
		return Finding{}
	}
	said := RunCause(r.Causes[i])
	return Finding{Summary: said.Text, Detail: said.More}
}
