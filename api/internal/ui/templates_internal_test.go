package ui

import "testing"

func TestEveryPageParses(t *testing.T) {
	t.Parallel()
	h, err := New(Config{})
	if err != nil {
		t.Fatal(err)
	}
	for name, parse := range h.pages {
		if _, err := parse(); err != nil {
			t.Errorf("page %s: %v", name, err)
		}
	}
}
