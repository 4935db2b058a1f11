package explain

import (
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// Ruling is the former name of [PolicyCheck].
//
// Deprecated: Use [PolicyCheck].
func Ruling(p *fsm.AutoPolicy, r preflight.CheckResult) string { return PolicyCheck(p, r) }
