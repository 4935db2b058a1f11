package cinder

import (
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
)

// Filters of a list that compare times.
const (
	createdAt = "created_at"
	updatedAt = "updated_at"
)

// timeFilter holds the bounds that a time must satisfy, by operator.
type timeFilter map[string]timeBound

// timeBound compares a time with a fixed one.
type timeBound struct {
	holds func(c int) bool // takes the result of Compare
	than  time.Time
}

// timeFilters parses a list's time filters, by name. Microversions without time filters
// ignore them.
func (x *exchange) timeFilters(filters map[string]string) (map[string]timeFilter, error) {
	all := map[string]timeFilter{}
	for _, name := range []string{createdAt, updatedAt} {
		asked, ok := filters[name]
		if !ok {
			continue
		}
		if x.version < withTimeFilters {
			delete(filters, name)
			continue
		}
		var err error
		if all[name], err = parseTimeFilter(asked); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// parseTimeFilter parses comparisons such as gt:2026-01-02T03:04:05,lt:2026-02-01. If an
// operator occurs twice, the last one counts.
func parseTimeFilter(asked string) (timeFilter, error) {
	f := timeFilter{}
	for part := range strings.SplitSeq(asked, ",") {
		operator, text, found := strings.Cut(part, ":")
		holds := comparison(operator)
		if holds == nil {
			return nil, web.BadRequest("Invalid %s operator", web.Cut(operator))
		}
		if !found {
			text = operator
		}
		at, ok := parseTime(text)
		if !ok {
			return nil, web.BadRequest("Invalid %s value", web.Cut(text))
		}
		f[operator] = timeBound{holds, at}
	}
	return f, nil
}

// of returns a list filter that reports whether t satisfies all bounds. A zero time
// satisfies none.
func (f timeFilter) of(t fsm.Time) func(string) bool {
	return func(string) bool {
		for _, bound := range f {
			if t == 0 || !bound.holds(t.Time().Compare(bound.than)) {
				return false
			}
		}
		return true
	}
}

// comparison returns the check for an operator, or nil if the operator is unknown.
func comparison(operator string) (holds func(c int) bool) {
	switch operator {
	case "gt":
		return func(c int) bool { return c > 0 }
	case "gte":
		return func(c int) bool { return c >= 0 }
	case "eq":
		return func(c int) bool { return c == 0 }
	case "neq":
		return func(c int) bool { return c != 0 }
	case "lt":
		return func(c int) bool { return c < 0 }
	case "lte":
		return func(c int) bool { return c <= 0 }
	}
	return nil
}
