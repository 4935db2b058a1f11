package v1

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

func (h *Handlers) autoRoutes() []web.Route {
	const one, done = "/v1/auto/:name", http.StatusNoContent
	set, arm := web.Needs("lockstep:auto:set"), web.Needs("lockstep:auto:arm")
	return []web.Route{
		{Method: http.MethodGet, Path: "/v1/auto", Access: web.Needs("lockstep:clusters:get"), Handle: shown(h.listAuto)},
		{Method: http.MethodPut, Path: one, Access: set, Done: done, Handle: h.setAuto},
		{Method: http.MethodDelete, Path: one, Access: set, Done: done, Handle: removeAuto},
		{Method: http.MethodPost, Path: one + "/pause", Access: arm, Done: done, Handle: h.pauseAuto},
		{Method: http.MethodPost, Path: one + "/arm", Access: arm, Done: done, Handle: h.armAuto},
	}
}

// listAuto answers GET /v1/auto.
func (h *Handlers) listAuto(x *web.Exchange) (any, error) {
	t, err := h.fresh(x)
	if err != nil {
		return nil, err
	}
	all := []client.AutoPolicy{}
	for p := range t.AutoPolicies() {
		if t.live == nil {
			p.Verdict = fsm.AutoVerdict{}
		}
		all = append(all, currentAutoView(t.State, &p))
	}
	return client.AutoPolicyList{Policies: all}, nil
}

// autoSummaries returns the policies as the status has them, without checks and history.
func autoSummaries(state *fsm.State, leader string) []client.AutoPolicy {
	all := []client.AutoPolicy{}
	for p := range state.AutoPolicies() {
		if leader == "" {
			p.Verdict = fsm.AutoVerdict{}
		}
		v := currentAutoView(state, &p)
		v.Checks, v.History = nil, nil
		all = append(all, v)
	}
	return all
}

// currentAutoView is [AutoView] with the fields that depend on the rest of the state or on the current time.
func currentAutoView(state *fsm.State, p *fsm.AutoPolicy) client.AutoPolicy {
	v := AutoView(p)
	v.Naming = commonNaming(state, v.Clusters)
	v.Command = explain.ByHand(p.Terms, v.Naming)
	v.Site = state.SiteToFence(&p.Terms)
	v.WaitsFor = retriedFault(state, p.Run)
	v.Failover = policyFailover(state, p)
	if v.State == string(fsm.AutoWaiting) {
		v.TimeoutIn = restOfTimeout(p).Truncate(time.Second).String()
	}
	return v
}

// restOfTimeout returns what remains of the detection timeout, counted from the site's last response. A policy needs
// some seconds more to confirm the loss.
func restOfTimeout(p *fsm.AutoPolicy) time.Duration {
	var lastResponse fsm.Time
	for _, contact := range p.Verdict.Contacts {
		lastResponse = max(lastResponse, contact.At)
	}
	silentFor := time.Since(cmp.Or(lastResponse, p.Verdict.At).Time())
	return p.Terms.After - min(max(silentFor, 0), p.Terms.After)
}

// retriedFault returns the step that a run retries together with its fault, or "".
func retriedFault(state *fsm.State, runID string) string {
	run, _ := state.Run(runID)
	step, waiting := run.WaitingStep()
	if !waiting {
		return ""
	}
	return "step " + step.Name + ": " + explain.NamedRefusal(step.Fault, web.NamingOf(state, run.Cluster))
}

// AutoView returns a policy as /v1 shows it.
func AutoView(p *fsm.AutoPolicy) client.AutoPolicy {
	t := p.Terms
	v := client.AutoPolicy{
		Clusters: t.Clusters, Target: t.Target, Mode: string(t.Mode), After: t.After.String(), Servers: t.Servers, Enable: t.Enable,
		Name: p.Name, ChangedBy: p.ChangedBy, PausedUntil: p.PausedUntil.Time(), Run: p.Run,
		Tolerate: formatTolerance(&t), Disarmed: p.Disarmed, AcceptedClusters: t.AcceptedClusters, UndrilledClusters: t.UndrilledClusters,
	}

	switch {
	case t.Mode == fsm.AutoOff:
		v.State = v.Mode
	case p.Verdict.Version != p.Version:
		v.State = client.AutoUnknown
	default:
		v.AutoVerdict, v.Fence = verdictView(&p.Verdict), fenceView(&p.Verdict)
	}
	if v.State == string(fsm.AutoPaused) && p.Disarmed { // the end of its pause changes nothing
		v.State = string(fsm.AutoDisarmed)
	}

	for _, past := range p.History {
		v.History = append(v.History, verdictView(&past))
	}
	return v
}

func verdictView(of *fsm.AutoVerdict) client.AutoVerdict {
	v := client.AutoVerdict{State: string(of.State), JudgedAt: of.At.Time(), Checks: autoChecks(of.Checks)}
	if of.State == fsm.AutoUnready || of.State == fsm.AutoDisarmed || of.State == fsm.AutoRefused {
		v.Why = of.FirstFailure()
	}
	return v
}

func fenceView(of *fsm.AutoVerdict) string {
	switch {
	case !of.StoppedAtFence():
		return ""
	case of.Fails("silent"):
		return client.FenceInDoubt
	}
	return client.FenceFailed
}

func autoChecks(checks []fsm.AutoCheck) (all []client.AutoCheck) {
	for _, c := range checks {
		all = append(all, client.AutoCheck(c))
	}
	return all
}

// setAuto answers PUT /v1/auto/{name}.
func (h *Handlers) setAuto(x *web.Exchange) error {
	var asked client.AutoTerms
	if err := x.Decode(h.schemas, "auto_set", &asked); err != nil {
		return err
	}

	if err := x.EnsureFresh(); err != nil {
		return err
	}
	if err := resolveAutoSites(x, &asked); err != nil {
		return err
	}
	terms, err := autoTerms(x.State, x.Param("name"), &asked)
	if err != nil {
		return err
	}

	cmd := fsm.SetAuto{Name: x.Param("name"), By: x.User, Terms: terms}
	if err := x.State.CheckAuto(cmd); err != nil {
		return err
	}
	p := &fsm.AutoPolicy{Name: cmd.Name, Terms: terms}
	return h.commitIfFit(x, p, cmd, h.scopeFailures(x, p, &asked)...)
}

// scopeFailures returns what an operator must still specify or accept about a policy's fencing before the policy can
// be turned on.
func (h *Handlers) scopeFailures(x *web.Exchange, p *fsm.AutoPolicy, asked *client.AutoTerms) []string {
	first, _ := x.State.Cluster(p.Terms.Clusters[0])
	if p.Terms.Mode != fsm.AutoOn || first.ActiveBackendID == p.Terms.Target {
		return nil
	}
	var causes []string
	if x.State.SiteToFence(&p.Terms) == "" {
		ambiguous := preflight.CheckResult{Fault: preflight.SiteAmbiguous, Cluster: first.Name}
		causes = append(causes, explain.PolicyCheck(p, ambiguous, web.NamingOf(x.State, first.Name)))
	}
	if asked.AcceptDowntime { //mutant:armed-without-consent
		return causes
	}
	if downtime := h.unacceptedDowntime(x, p); downtime != "" {
		causes = append(causes, downtime)
	}
	return causes
}

// armAuto answers POST /v1/auto/{name}/arm.
func (h *Handlers) armAuto(x *web.Exchange) error {
	if err := x.EnsureFresh(); err != nil {
		return err
	}
	p, _ := x.State.AutoPolicy(x.Param("name"))
	return h.commitIfFit(x, &p, fsm.ArmAuto{Name: x.Param("name"), By: x.User})
}

// commitIfFit refuses to arm a policy that could not act, and names all causes.
func (h *Handlers) commitIfFit(x *web.Exchange, p *fsm.AutoPolicy, cmd fsm.Command, otherCauses ...string) error {
	if p.Terms.Mode != fsm.AutoOn {
		return commitChange(x, x.Param("name"), cmd)
	}

	t, err := h.fresh(x)
	peers, noPeers := h.Node.Peers(x.Context())
	if err := cmp.Or(err, noPeers); err != nil {
		return err
	}

	var causes []string
	for _, r := range preflight.ArmingFailures(t.State, p, &preflight.PolicyInputs{Now: t.now, Nodes: Nodes(peers), Live: t.live}) {
		causes = append(causes, explain.PolicyCheck(p, r, commonNaming(t.State, p.Terms.Clusters)))
	}
	causes = slices.Compact(causes) // some are about the whole site
	causes = append(causes, otherCauses...)

	for i, cause := range causes {
		causes[i] = fmt.Sprintf("(%d) %s", i+1, cause)
	}
	if causes != nil {
		return &web.Fault{Code: fsm.ErrConflict, Field: "mode", Value: string(fsm.AutoOn), Message: "policy " + p.Name + " cannot be armed: " + strings.Join(causes, "; ")}
	}
	return commitChange(x, x.Param("name"), cmd)
}

// pauseAuto answers POST /v1/auto/{name}/pause.
func (h *Handlers) pauseAuto(x *web.Exchange) error {
	var asked client.AutoPause
	if err := x.Decode(h.schemas, "auto_pause", &asked); err != nil {
		return err
	}

	span, err := spanOf("duration", asked.Duration)
	if err != nil {
		return err
	}
	if span == 0 {
		return web.FieldFault("duration", asked.Duration, "a pause needs a duration, such as 2h: to end one, arm the policy")
	}

	if err := x.EnsureFresh(); err != nil {
		return err
	}
	if p, _ := x.State.AutoPolicy(x.Param("name")); !x.Repeated && isSpent(x.State, &p) {
		return lateForPause(x.State, &p)
	}
	return commitChange(x, x.Param("name"), fsm.ArmAuto{Name: x.Param("name"), Pause: span, By: x.User})
}

// isSpent reports whether a policy has nothing left to do that a pause could stop. A policy that has failed over may
// still have to promote pending volumes.
func isSpent(state *fsm.State, p *fsm.AutoPolicy) bool {
	hasPending := func(cluster string) bool { return len(state.PendingVolumes(cluster)) > 0 }
	return p.Disarmed && state.AutoStage(p.Name) == fsm.AutoIdle && !slices.ContainsFunc(p.Terms.Clusters, hasPending)
}

// lateForPause tells an operator who wants to stop a policy what it has done already.
func lateForPause(state *fsm.State, p *fsm.AutoPolicy) error {
	cause := "it is disarmed, and starts no failover until you arm it"
	if f := policyFailover(state, p); f != nil {
		naming := commonNaming(state, p.Terms.Clusters)
		cause = "it has already failed over to " + naming.SiteName(f.Target) + ", and does not act again until you arm it"
	} else if run, _ := state.Run(p.Run); run.ID != "" && run.Outcome == "" {
		cause = "it has acted already, and a pause does not stop its run " + run.ID
	}
	return &web.Fault{Code: fsm.ErrConflict, Field: "name", Value: p.Name, Message: "policy " + p.Name + " was not paused: " + cause}
}

// removeAuto answers DELETE /v1/auto/{name}.
func removeAuto(x *web.Exchange) error {
	return commitChange(x, x.Param("name"), fsm.SetAuto{Name: x.Param("name"), By: x.User})
}
