package lab

import "time"

// Rules exports rules.
type Rules struct{ rules *rules }

// NewRules exports newRules.
func NewRules() Rules { return Rules{newRules()} }

// Add exports add.
func (r Rules) Add(rule Rule) (remove func()) { return r.rules.add(rule) }

// Fate returns the fate of a packet between two nodes.
func (r Rules) Fate(from, to int) (lost bool, late time.Duration) {
	return r.rules.between(from, to).fate()
}
