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
func ownUpkeep(secure *security, kept records, known *users) func() client.Upkeep {
	return func() client.Upkeep {
		u := client.Upkeep{
			Backups:          kept.snapshots.condition(time.Now()),
			Policies:         known.policyCondition(),
			Access:           known.accessCondition(),
			LostEntries:      kept.lostEntries.file(),
			DownComputeHosts: kept.compute.downHosts(),
		}
		if monitor := known.cloud.catalog; monitor != nil {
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
