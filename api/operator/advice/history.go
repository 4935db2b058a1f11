package advice

import "github.com/lockstep-storage/lockstep/api/client"

// NeverBegan reports whether a run is the only record of a requested failover, as after a hook has failed.
func NeverBegan(r client.Run) bool { return r.Kind == client.KindFailover && r.Failover == "" }

// MayLoseMore reports whether a forced failover may have cost some volumes more than the writes of its lag.
func MayLoseMore(f client.Failover) bool {
	hasExceptions := f.Recovery != nil && (f.Recovery.ExceptionCount > 0 || f.Recovery.Unmeasured)
	return hasExceptions || f.Blocked.Count > 0 || f.ChangedSnapshotCount > 0 || f.DamageRisk.Volumes > 0
}

// summaryOfLoss returns what a failover has lost, or false unless it has switched sites.
func summaryOfLoss(f client.Failover) (client.FailoverSummary, bool) {
	summary := client.FailoverSummary{Mode: f.Mode, LeftBehind: f.Results.NotFollowed(), LeftBehindDisks: f.Results.Disks}
	if f.Mode == client.Forced {
		summary.Lag, _ = f.LostWrites()
		summary.MayLoseMore = MayLoseMore(f)
	} else {
		summary.AttachedClients = f.AttachedClients
	}
	return summary, !f.SwitchedAt.IsZero() && f.From != f.Target
}

// FailoverLoss says what a failover has lost. It is empty unless the failover has switched sites.
func FailoverLoss(f client.Failover) string {
	summary, hasSwitched := summaryOfLoss(f)
	if !hasSwitched {
		return ""
	}
	return lostWrites(summary) + furtherLosses(summary)
}

// furtherLosses continues a text with what [lostWrites] leaves out. It may be empty.
func furtherLosses(f client.FailoverSummary) (text string) {
	if f.Mode == client.Forced && f.Lag != "" {
		text += "; any writes after the last contact are lost too"
	}
	if f.LeftBehind > 0 {
		text += "; " + VolumesAndDisks(f.LeftBehind, f.LeftBehindDisks, "") + " stayed behind"
	}
	return text
}

// BriefLoss is the writes of [FailoverLoss] for a column.
func BriefLoss(f client.Failover) string {
	summary, hasSwitched := summaryOfLoss(f)
	switch {
	case !hasSwitched:
		return ""
	case summary.Mode != client.Forced && summary.AttachedClients == 0:
		return "none"
	case summary.Lag == "":
		return "unknown"
	case summary.MayLoseMore:
		return ShownLag(summary.Lag) + " or more"
	}
	return ShownLag(summary.Lag)
}
