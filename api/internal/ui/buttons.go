package ui

import (
	"cmp"
	"net/url"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/fsm"
)

// Policies of the forms. They are those of the requests that the forms send.
const (
	mayFailOver  = "lockstep:failovers:create"
	mayFollow    = "lockstep:runs:create"
	maySteer     = "lockstep:runs:update"
	mayEnable    = "clusters:update"
	mayListLost  = "lockstep:lost_writes:get"
	mayRescue    = "lockstep:lost_writes:rescue"
	mayReprotect = "lockstep:clusters:reprotect"
	mayPause     = "lockstep:auto:arm"
	mayDrill     = "lockstep:drills:create"
	mayPromise   = "lockstep:promises:set"
)

// button leads to a form or a page. It changes nothing itself.
type button struct {
	Label, URL string
	Main       bool   // it is the thing to do now
	Page       bool   // it only shows something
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

// taskButton returns the button for a task, or nil if no page can do it.
func (l *look) taskButton(t advice.Task) *button {
	if t.Kind == "" {
		return nil
	}
	cl, _ := l.cluster(t.Cluster) // zero for a task that is not about one
	t.Site = cl.SiteID(t.Site)    // a command has its name
	return cmp.Or(l.moveButton(cl, t), l.formButton(cl, t), l.actionButton(t), pageButton(t))
}

// moveButton returns the button for a task that moves clusters, or nil. Its label says in which direction.
func (l *look) moveButton(cl client.Cluster, t advice.Task) *button {
	home := "/failover?mode=" + client.Planned + "&target=" + fsm.DefaultBackendID
	site := advice.CommonNaming(l.clusters).SiteName(t.Site)
	switch t.Kind { //nolint:exhaustive // the others move nothing
	case advice.TaskFailover, advice.TaskSwitchover, advice.TaskResolve:
		return l.failoverButton(cl, t.Site)
	case advice.TaskSiteFailover:
		return l.button("Move all clusters away from "+site, mayFailOver, sitePath(t.Site)+"/failover")
	case advice.TaskSiteFailback:
		return l.button("Move all clusters back from "+site, mayFailOver, sitePath(t.Site)+home)
	case advice.TaskFailback:
		return l.button("Fail back "+t.Cluster+" to "+cl.SiteName(fsm.DefaultBackendID), mayFailOver, clusterPath(t.Cluster)+home)
	case advice.TaskPlan:
		return l.button("Check a failover to "+cl.SiteName(t.Site), mayFailOver, clusterPath(t.Cluster)+"/failover?target="+url.QueryEscape(t.Site))
	}
	return nil
}

// formButton returns the button for a task whose form has a template of its own, or nil.
func (l *look) formButton(cl client.Cluster, t advice.Task) *button {
	at := clusterPath(t.Cluster)
	query := ""
	if t.Site != "" {
		query = "?site=" + url.QueryEscape(t.Site)
	}
	run := runPath(t.ID)
	form, found := map[advice.TaskKind]struct{ label, policy, link string }{
		advice.TaskServers:    {"Recover instances", mayFollow, at + "/servers?leave=" + url.QueryEscape(strings.Join(spared(cl), ","))},
		advice.TaskEnable:     {"Enable " + t.Cluster, mayEnable, at + "/enable"},
		advice.TaskLostWrites: {"Rescue unreplicated writes", mayListLost, at + "/lost-writes" + query},
		advice.TaskReprotect:  {"Reprotect " + cmp.Or(cl.SiteName(t.Site), t.Cluster), mayReprotect, at + "/reprotect" + query},
		advice.TaskDrill:      {"Drill", mayDrill, at + "/drill" + query},
		advice.TaskPromise:    {"Set RPO target", mayPromise, at + "/promise"},

		// The page of a run or a drill has these forms.
		advice.TaskRetryRun:     {"Retry the step", maySteer, run},
		advice.TaskSkipStep:     {"Skip the step", maySteer, run},
		advice.TaskCancelRun:    {"Give up the run", maySteer, run},
		advice.TaskCancelDrill:  {"End the drill", maySteer, drillPath(t.ID)},
		advice.TaskAbandonDrill: {"End the drill", maySteer, drillPath(t.ID)},
	}[t.Kind]
	if !found {
		return nil
	}
	return l.button(form.label, form.policy, form.link)
}

// actionButton returns the button for a task that has an [action], or nil.
func (l *look) actionButton(t advice.Task) *button {
	all := actions()
	i := slices.IndexFunc(all, func(a action) bool { return a.task == t.Kind })
	if i < 0 || (t.ID == "" && strings.Contains(all[i].path, ":id")) { // the page of each volume has the button
		return nil
	}
	b := l.button(all[i].labelFor(t), all[i].policy, all[i].pathFor(t))
	if t.Kind == advice.TaskArm && l.isPaused(t.ID) {
		b.Label = "End the pause of policy " + t.ID
	}
	return b
}

// pageButton returns the button for a task that only shows something, or nil.
func pageButton(t advice.Task) *button {
	page, found := map[advice.TaskKind]struct{ label, link string }{
		advice.TaskAttachments: {"Show the attachments", root + "/attachments"},

		advice.TaskGuide:             {"Failback guide for " + t.Cluster, clusterPath(t.Cluster) + "/failback"},
		advice.TaskShowCluster:       {"Show " + t.Cluster, clusterPath(t.Cluster)},
		advice.TaskListFailovers:     {"Show the records", root + "/failovers"},
		advice.TaskListPoints:        {"Show the copies", copiesPath(t.ID)},
		advice.TaskListVolumePoints:  {"Show the copies", copiesPath(t.ID)},
		advice.TaskUndelete:          {"Show the copies", copiesPath(t.ID)},
		advice.TaskShowKeptWrites:    {"Show the kept writes", keptWritesPath(t.Cluster)},
		advice.TaskShowAllProtection: {"Show the causes", linkTo("protection", client.ProtectionQuery{})},
		advice.TaskShowCause:         {"Show the volumes", linkTo("volumes", client.ProtectionQuery{Cluster: t.Cluster, Cause: t.ID})},
		advice.TaskShowDrill:         {"Show the drill", drillPath(t.ID)},
		advice.TaskShowFailover:      {"Show the record", failoverPath(t.ID)},
		advice.TaskShowInstances:     {"Show the instances", clusterPath(t.Cluster) + "/servers"},
		advice.TaskShowNodes:         {"Show the nodes", root + "/nodes"},
		advice.TaskShowPolicy:        {"Show the policy", policiesPath},
		advice.TaskShowProtection:    {"Show the causes", linkTo("protection", client.ProtectionQuery{Cluster: t.Cluster})},

		advice.TaskShowStatus:    {"Show the overview", root},
		advice.TaskShowVolume:    {"Show the volume", pathOfVolume(t.ID)},
		advice.TaskWatchDrill:    {"Show the drill", drillPath(t.ID)},
		advice.TaskWatchFailover: {"Show the record", failoverPath(t.ID)},
		advice.TaskWatchRun:      {"Show the run", runPath(t.ID)},
	}[t.Kind]

	if !found || (t.ID == "" && page.link == copiesPath("")) { // the page of each instance has the list
		return nil
	}
	return &button{Label: page.label, URL: page.link, Page: true}
}

// leaveButton returns the button that empties a site. It is a failback if all can go home without loss.
func (l *look) leaveButton(site string) *button {
	t := advice.Task{Kind: advice.TaskSiteFailover, Site: site}
	if allGoHome(l.clustersAt(site)) && advice.LeavingMode(l.clusters, site) == client.Planned {
		t.Kind = advice.TaskSiteFailback
	}
	return l.taskButton(t)
}

// failoverButton returns the button for a failover, or nil. The form moves a whole cluster to another
// site, or unblocks a cluster that is held.
func (l *look) failoverButton(cl client.Cluster, target string) *button {
	for _, s := range advice.Sites(cl) {
		if s.Name == target && (!s.InUse || cl.Held) {
			if cl.Held {
				s.Mode = advice.HeldFailover(cl).Mode
			}
			b := l.button(l.moveLabel(cl, s), mayFailOver, clusterPath(cl.Name)+"/failover?"+url.Values{"mode": {s.Mode}, "target": {s.Name}}.Encode())
			if s.Mode == client.Forced {
				b.Loses = s.Ready.More
			}
			return b
		}
	}
	return nil
}

// moveLabel names the cluster if there are several, so that no user takes its move for that of a site.
func (l *look) moveLabel(cl client.Cluster, to advice.Site) string {
	label := "Fail over"
	if to.Mode == client.Planned {
		label = "Switch over"
	}
	if g := cl.HeldGroup; g.ID != "" {
		label += " group " + cmp.Or(g.Name, g.ID)
	} else if len(l.clusters) > 1 {
		label += " " + cl.Name
	}
	return label + " to " + cl.SiteName(to.Name)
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
