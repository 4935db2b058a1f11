package scheduler_test

import (
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api/scheduler"
	"github.com/lockstep-storage/lockstep/fsm"
)

func pool() *scheduler.Pool {
	return &scheduler.Pool{Offers: map[string][]string{"tier": {"gold"}}, Space: fsm.PoolSpace{Total: 900, Free: 500}}
}

func TestQueries(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]bool{
		`["and", [">=", "$free_capacity_gb", 5], ["in", "$capabilities.tier", "tin", "gold"]]`: true,
		`["not", [">", "$free_capacity_gb", 5]]`:                                               true,
		`["=", "$missing", 1]`:                                                                 false,
		`["<", "$capabilities.tier", 1]`:                                                       false,
	} {
		if q, err := scheduler.ParseQuery(text); err != nil || q.Matches(pool()) != want {
			t.Errorf("%s: want %v, got the error %v", text, want, err)
		}
	}
	for _, text := range []string{`{}`, `["xor"]`, `["or", [[]]]`, `["=", {}]`, strings.Repeat(`["or",`, 33) + "1" + strings.Repeat("]", 33)} {
		if _, err := scheduler.ParseQuery(text); err == nil {
			t.Errorf("%s is accepted", text)
		}
	}
}

func FuzzQuery(f *testing.F) {
	f.Add(`["or", ["not", [], null, ""], ["in", ["not", 1], "$service.host", true], ["<=", "$total_capacity_gb", 1.5]]`)
	f.Fuzz(func(t *testing.T, text string) {
		q, err := scheduler.ParseQuery(text)
		if err == nil && q.Matches(pool()) != (scheduler.Query{"and", q.Matches(pool())}).Matches(pool()) {
			t.Error("the query has two answers")
		}
	})
}
