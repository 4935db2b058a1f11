package v1

import (
	"crypto/sha256"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
)

// A caller who sees only one project gets the counts and verdicts of the whole deployment, but no name, ID or
// message of another project's records. [web.Exchange.Sees] decides whose those are. Every answer of /v1 passes
// [scope.restrict], so the pages, the exports and the CLI agree.

const (
	// otherProject replaces what identifies or describes a record of another project.
	otherProject = "(of another project)"

	// unknownOwner replaces a name or an ID that may be of another project.
	unknownOwner = "(hidden)"

	// hiddenMessage replaces free text that may be about another project.
	hiddenMessage = "(hidden, because it may name another project)"
)

var uuidInText = regexp.MustCompile(`[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}`)

// pseudonym replaces the ID of another project's row. It differs from row to row, because reports match rows by ID.
func pseudonym(id string) string {
	sum := sha256.Sum256([]byte(id))
	return fmt.Sprintf("(of another project: %x)", sum[:6])
}

// scoped restricts the answers of routes to what their callers may see. A move is exempt, because it must be whole.
func scoped(routes []web.Route) []web.Route {
	for i, rt := range routes {
		if slices.Contains(rt.Policies, "lockstep:move") {
			continue
		}
		routes[i].Handle = func(x *web.Exchange) error {
			x.Restrict = func(body any) any { return wholeAnswer{scopeOf(x).restrict(body)} } //mutant:reports-of-other-projects
			return rt.Handle(x)
		}
	}
	return routes
}

// scope tells the records of a caller's project from those of others, for one answer.
type scope struct {
	state   *fsm.State
	project string
	sees    func(project string) bool

	instances map[string]bool // with an attachment in the project; filled at its first use
}

func scopeOf(x *web.Exchange) *scope {
	state := x.State
	if state == nil {
		state = x.Known()
	}
	return &scope{state: state, project: x.Project, sees: x.Sees}
}

// projectOf returns the project of a volume, a snapshot, a group, or an instance with recorded disks.
func (s *scope) projectOf(id string) (project string, known bool) {
	if v, ok := s.state.Volume(id); ok {
		return v.OwningProject(), true
	}
	if sn, ok := s.state.Snapshot(id); ok {
		return sn.ProjectID, true
	}
	if g, ok := s.state.Group(id); ok {
		return g.ProjectID, true
	}
	if disks := s.state.DisksOf(id); len(disks) > 0 {
		return disks[0].OwningProject(), true
	}
	return "", false
}

// isOwn reports whether an ID is that of the caller's project, or of one of its records or instances.
func (s *scope) isOwn(id string) bool {
	if project, known := s.projectOf(id); known {
		return s.sees(project)
	}
	if s.instances == nil {
		s.instances = map[string]bool{}
		for a := range s.state.ProjectAttachments(s.project, 0) {
			s.instances[strings.ToLower(a.Instance)] = s.sees(a.ProjectID)
		}
	}
	return s.sees(id) || s.instances[strings.ToLower(id)]
}

// isOfOthers reports whether an ID is known to be that of another project's record.
func (s *scope) isOfOthers(id string) bool {
	project, known := s.projectOf(id)
	return known && !s.sees(project)
}

// isOfDeployment reports whether a UUID names a failover, a run or a site, which belong to no project.
func (s *scope) isOfDeployment(id string) bool {
	_, isFailover := s.state.Failover(id)
	_, isRun := s.state.RunOnRecord(id)
	if isFailover || isRun {
		return true
	}
	for cl := range s.state.Clusters() {
		for site := range s.state.Sites(cl.Name) {
			if strings.Contains(site.Identity, id) {
				return true
			}
		}
	}
	return false
}

// mentionsOthers reports whether a text has an ID that is known to be of another project.
func (s *scope) mentionsOthers(text string) bool {
	return slices.ContainsFunc(uuidInText.FindAllString(text, -1), s.isOfOthers)
}

// censor removes the IDs of other projects from a public message, and the IDs that the state does not know, as of
// deleted volumes.
func (s *scope) censor(message string) string {
	return uuidInText.ReplaceAllStringFunc(message, func(id string) string {
		switch {
		case s.isOfOthers(id):
			return otherProject
		case s.isOfDeployment(id), s.isOwn(id):
			return id
		}
		return unknownOwner
	})
}
