package ui

import (
	"slices"

	"github.com/lockstep-storage/lockstep/api/client/advice"
	"github.com/lockstep-storage/lockstep/api/internal/web"
)

// showAuto shows each policy for automatic failovers with its checks. The one in the worst state gives the headline.
func showAuto(x *web.Exchange, l *look) (sheet, error) {
	policies, err := l.api.AutoPolicies(x.Context())
	page := sheet{Title: "Automatic failover", Here: root + "/protection", Body: policies, Say: advice.Sentence{Level: advice.Busy, Text: "No auto-failover policy is in use, so an operator starts each failover."}}
	worst := -1
	for _, p := range policies {
		said := advice.Auto(p)
		if rank := slices.Index([]advice.Level{advice.Good, advice.Warn, advice.Busy, advice.Bad}, said.Level); rank > worst {
			page.Say, worst = said, rank
		}
	}
	if !l.led {
		page.Say = l.withoutLeader()
	}
	return page, err
}
