package agent

import (
	"context"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/config"
	"github.com/lockstep-storage/lockstep/cmd/internal/files/writable"
)

// ownUpkeep returns the function that builds this node's report for the status.
func ownUpkeep(secure *security, reporting records, accounts *users) func() client.Upkeep {
	return func() client.Upkeep {
		u := client.Upkeep{
			Backups:          reporting.snapshots.condition(time.Now()),
			Policies:         accounts.policyCondition(),
			Access:           accounts.accessCondition(),
			LostEntries:      reporting.lostEntries.file(),
			DownComputeHosts: reporting.compute.downHosts(),
		}
		if monitor := accounts.cloud.catalog; monitor != nil {
			u.Catalog = monitor.lastReport.Load()
		}
		if secure.certificates != nil {
			for _, e := range secure.certificates.Expiries() {
				u.Certificates = append(u.Certificates, e.Reported())
			}
		}
		return u
	}
}

// checkDirectories returns the part that logs, at the start, each directory that the agent cannot
// write to. The agent runs on, since a failover needs neither backups nor a lost site.
func checkDirectories(cfg config.Config, logger hclog.Logger) func(context.Context) error {
	return func(ctx context.Context) error {
		for _, problem := range writable.Problems(ctx, cfg, nil) {
			logger.Error("directory not writable", "error", problem)
		}
		<-ctx.Done()
		return nil
	}
}
