package ui

import (
	"cmp"
	"net/url"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/client/advice"
	"github.com/lockstep-storage/lockstep/fsm"
)

// Policies of the forms. They are those of the requests that the forms send.
const (
	mayFailOver  = "lockstep:failovers:create"
	mayFollow    = "lockstep:runs:create"
	mayEnable    = "clusters:update"
	mayListLost  = "lockstep:lost_writes:get"
	mayRescue    = "lockstep:lost_writes:rescue"
	mayReprotect = "lockstep:clusters:reprotect"
	mayPause     = "lockstep:auto:arm"
	mayDrill     = "lockstep:drills:create"
	mayPromise   = "lockstep:promises:set"
)

// button leads to a form. It changes nothing itself.
type button struct {
	Label, URL string
	Main       bool   // it is the thing to do now
	Denied     string // the policy that the user lacks, if any
	Loses      string // what a forced failover would
}

func clusterPath(name string) string { return root + "/clusters/" + url.PathEscape(name) }

func sitePath(name string) string { return root + "/sites/" + url.PathEscape(name) }

func (l *look) button(label, policy, link string) *button {
	b := &button{Label: label, URL: link}
	if l.allowed(policy) != nil {
		b.Denied = policy
	}
	return b
}

// taskButton returns the button for a task, or nil.
func (l *look) taskButton(t advice.Task) *button {
	at, query := clusterPath(t.Cluster), ""
	if t.Site != "" {
		query = "?site=" + url.QueryEscape(t.Site)
	}
	switch t.Kind {
	case advice.TaskSiteFailover:
		return l.button("Fail over site "+t.Site, mayFailOver, sitePath(t.Site)+"/failover")
	case advice.TaskFailback:
		home := "/failover?mode=" + client.Planned + "&target=" + fsm.DefaultBackendID
		if t.Cluster == "" {
			return l.button("Fail back from "+t.Site, mayFailOver, sitePath(t.Site)+home)
		}
		return l.button("Fail back "+t.Cluster, mayFailOver, at+home)
	case advice.TaskServers:
		cl, _ := l.cluster(t.Cluster) // the advice is about one of l.clusters
		return l.button("Recover instances", mayFollow, at+"/servers?leave="+url.QueryEscape(strings.Join(spared(cl), ",")))
	case advice.TaskEnable:
		return l.button("Enable "+t.Cluster, mayEnable, at+"/enable")
	case advice.TaskLostWrites:
		return l.button("Rescue unreplicated writes", mayListLost, at+"/lost-writes"+query)
	case advice.TaskReprotect:
		return l.button("Reprotect "+cmp.Or(t.Site, t.Cluster), mayReprotect, at+"/reprotect"+query)
	case advice.TaskDrill:
		return l.button("Drill", mayDrill, at+"/drill"+query)
	case advice.TaskPromise:
		return l.button("Set RPO target", mayPromise, at+"/promise")
	case advice.TaskAttachments, advice.TaskCountdown: // they have no form
	}
	return nil
}

// leaveButton returns the button that empties a site. It is a failback if all can go home without loss.
func (l *look) leaveButton(site string) *button {
	t := advice.Task{Kind: advice.TaskSiteFailover, Site: site}
	if advice.CommonTarget(l.clustersAt(site)) == fsm.DefaultBackendID && advice.LeavingMode(l.clusters, site) == client.Planned {
		t.Kind = advice.TaskFailback
	}
	return l.taskButton(t)
}

// failoverButton returns the button for a failover, or nil. The form moves only whole clusters, and
// only to another site.
func (l *look) failoverButton(f *client.FailoverRequest) *button {
	if f == nil || f.Group != "" {
		return nil
	}
	cl, _ := l.cluster(f.Cluster) // the advice is about one of l.clusters
	for _, s := range advice.Sites(cl) {
		if s.Name == f.BackendID && (!s.InUse || cl.Held) {
			b := l.button("Fail over to "+s.Name, mayFailOver, clusterPath(cl.Name)+"/failover?"+url.Values{"mode": {s.Mode}, "target": {s.Name}}.Encode())
			if s.Mode == client.Forced {
				b.Loses = s.Ready.More
			}
			return b
		}
	}
	return nil
}

// offer adds a button to a page, unless one of its next steps leads to the same form.
func (s *sheet) offer(b *button) {
	if !slices.ContainsFunc(buttonsOf(s.Next), func(advised button) bool { return advised.URL == b.URL || strings.HasPrefix(advised.URL, b.URL+"?") }) {
		s.Buttons = append(s.Buttons, *b)
	}
}

func buttonsOf(steps []step) (all []button) {
	for _, s := range steps {
		if s.Button != nil {
			all = append(all, *s.Button)
		}
	}
	return all
}
