package fsm

import (
	"os"
	"regexp"
	"testing"
)

func TestClonesRememberTheirOwnRequests(t *testing.T) {
	t.Parallel()
	s := NewState()
	s.requests.remember(Meta{Index: 1, Request: "shared"}, nil)
	c := s.Clone()
	s.requests.remember(Meta{Index: 2, Request: "state"}, nil)
	c.requests.remember(Meta{Index: 2, Request: "clone"}, nil)
	for _, request := range []string{"shared", "state", "clone"} {
		ofState, _ := s.Repeated(request)
		ofClone, _ := c.Repeated(request)
		if ofState != (request != "clone") || ofClone != (request != "state") {
			t.Errorf("request %q: the state knows it: %v, the clone: %v", request, ofState, ofClone)
		}
	}
}

// Every code has its own number, and the number leads back to the code.
func TestCodesHaveNumbers(t *testing.T) {
	t.Parallel()
	source, err := os.ReadFile("log_refusal.go")
	if err != nil {
		t.Fatal(err)
	}
	if named := regexp.MustCompile(`Code = "`).FindAll(source, -1); len(named) != len(codes) {
		t.Errorf("%d codes have a number, want %d: append the new ones to codes", len(codes), len(named))
	}
	for i, c := range codes {
		if n := numberOfCode(c); int(n) != i+1 || codeOfNumber(n) != c {
			t.Errorf("code %q has number %d, which means %q", c, n, codeOfNumber(n))
		}
	}
	if c := codeOfNumber(numberOfCode("not a code")); c != ErrInternal {
		t.Errorf("an unknown code becomes %q", c)
	}
	if c := codeOfNumber(255); c != ErrInternal {
		t.Errorf("an unknown number means %q", c)
	}
}
