package cinder

import (
	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/api/internal/cinder/manage"
	"github.com/lockstep-storage/lockstep/fsm"
)

// Package api offers these types under its own name. A type's package is part of its identity,
// and releases have defined them here, where a resource cannot import them.
type (
	// Existing is a volume on a cluster's storage that an operator could adopt.
	Existing kit.Existing
	// Connection names a server that uses a volume, or wants to.
	Connection kit.Connection
)

// Unmanaged is [manage.Unmanaged] for the public type.
func Unmanaged(state *fsm.State, found []Existing, most int) []Existing {
	return Convert[Existing](manage.Unmanaged(state, Convert[kit.Existing](found), most))
}

// Convert copies a list between the public type and that of kit.
func Convert[To, From Existing | kit.Existing](from []From) (to []To) {
	for _, e := range from {
		to = append(to, To(e))
	}
	return to
}
