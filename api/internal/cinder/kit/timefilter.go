package kit

import (
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
)

// Filters of a list that compare times.
const (
	CreatedAt = "created_at"
	UpdatedAt = "updated_at"
)

// TimeFilter holds the bounds that a time must satisfy, by operator.
type TimeFilter map[string]timeBound

// timeBound compares a time with a fixed one.
type timeBound struct {
	holds func(c int) bool // takes the result of Compare
	than  time.Time
}

// TimeFilters parses a list's time filters, by name. Microversions without time filters
// ignore them.
func (x *Exchange) TimeFilters(filters map[string]string) (map[string]TimeFilter, error) {
	all := map[string]TimeFilter{}
	for _, name := range []string{CreatedAt, UpdatedAt} {
		asked, ok := filters[name]
		if !ok {
			continue
		}
		if x.Version < withTimeFilters {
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
func parseTimeFilter(asked string) (TimeFilter, error) {
	f := TimeFilter{}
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

// Of returns a list filter that reports whether t satisfies all bounds. A zero time
// satisfies none.
func (f TimeFilter) Of(t fsm.Time) func(string) bool {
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
