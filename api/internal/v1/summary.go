package v1

import (
	"cmp"
	"math"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// changesSite reports whether a failover is meant to move its whole cluster to another site.
func changesSite(f *fsm.Failover) bool { return f.Group == "" && f.From != f.Target }

// lastFinished returns the newest failover of a whole cluster that has ended, or nil.
func lastFinished(state *fsm.State, cl *fsm.Cluster) *client.FailoverSummary {
	if cl.Failover == "" {
		return nil
	}
	for f := range state.Failovers(0) {
		if f.Cluster == cl.Name && f.FinishedAt != 0 && changesSite(&f) {
			return summaryOf(state, &f)
		}
	}
	return nil
}

// policyFailover returns the value of [client.AutoPolicy].Failover.
func policyFailover(state *fsm.State, p *fsm.AutoPolicy) (worst *client.FailoverSummary) {
	if !p.Disarmed {
		return nil
	}
	requester := p.Request(p.Terms.Clusters[0]).RequestedBy
	for f := range state.Failovers(0) {
		if f.RequestedBy != requester || f.SwitchedAt == 0 || !changesSite(&f) || f.Index < p.ArmedIn {
			continue
		}
		if summary := summaryOf(state, &f); worst == nil || lossOf(summary) > lossOf(worst) {
			worst = summary
		}
	}
	return worst
}

// lossOf returns the longest possible duration for an unknown loss.
func lossOf(f *client.FailoverSummary) time.Duration {
	lag, err := time.ParseDuration(f.Lag)
	if err != nil {
		return math.MaxInt64
	}
	return lag
}

// disksLeftBehind counts the disks of Nova among the volumes that a failover names as not having followed.
func disksLeftBehind(state *fsm.State, f *fsm.Failover) (disks uint64) {
	for _, failed := range f.NamedFailed {
		if v, _ := state.Volume(failed.ID); v.Disk != nil {
			disks++
		}
	}
	return disks
}

func summaryOf(state *fsm.State, f *fsm.Failover) *client.FailoverSummary {
	summary := &client.FailoverSummary{
		ID: f.ID, From: f.From, Target: f.Target, Mode: string(f.Mode), Phase: string(f.Phase), RequestedBy: f.RequestedBy,
		At: cmp.Or(f.SwitchedAt, f.FinishedAt).Time(), LeftBehind: f.FailedCount + f.Unreplicated, LeftBehindDisks: disksLeftBehind(state, f),
	}
	if f.Mode != fsm.Forced {
		summary.AttachedClients = f.AttachedClients
		return summary
	}
	record := client.Failover{
		Contact: contactOf(f), Recovery: web.RecoveryOf(f), Blocked: blockedBy(state, f),
		ChangedSnapshotCount: f.ChangedSnapshotCount, DamageRisk: damageRiskOf(f.DamageRisk),
	}
	summary.Lag, _ = record.LostWrites()
	summary.MayLoseMore = advice.MayLoseMore(record)
	return summary
}

func contactOf(f *fsm.Failover) client.Contact {
	contact := client.Contact{At: f.Contact.At.Time(), Down: f.Contact.Down}
	if f.Contact.LagKnown {
		contact.Lag = explain.Lag(time.Duration(f.Contact.LagMS) * time.Millisecond)
	}
	return contact
}
