package client

import "time"

// Notifications says how far a deployment has sent its notifications.
type Notifications struct {
	Waiting      int       `json:"waiting" see:"all"`                // in the outbox, because no broker has confirmed them
	Oldest       time.Time `json:"oldest,omitzero" see:"all"`        // when the first of them was caused
	Percent      int       `json:"outbox_percent" see:"all"`         // of the outbox that is taken
	Lost         uint64    `json:"lost" see:"all"`                   // found the outbox full
	LostAt       time.Time `json:"lost_at,omitzero" see:"all"`       // when the last of them did
	AuditedUntil time.Time `json:"audited_until,omitzero" see:"all"` // end of the last period that the usage audit has reported
}
