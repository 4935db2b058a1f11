package auth_test

import (
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api/auth"
)

func TestASecondDocumentIsRefused(t *testing.T) {
	t.Parallel()
	_, line, _ := newToken(t, "alice", time.Time{})
	_, tokens := auth.ParseTokens("f", []byte("tokens:\n"+line+"---\ntokens: []\n"))
	_, policies := auth.ParsePolicies("f", []byte("---\nvolume:create: [admin]\n---\nvolume:failover_host: [admin]\n"))
	for _, err := range []error{tokens, policies} {
		if err == nil || !strings.HasPrefix(err.Error(), "f:3: a second document") {
			t.Errorf("got %v", err)
		}
	}
}

func TestATokenFileKeepsWhatWasTyped(t *testing.T) {
	t.Parallel()
	_, _, e := newToken(t, "alice", time.Time{})
	got, err := auth.ParseTokens("f", []byte("\uFEFFtokens:\r\n"+
		"- &a {id: 0123456701234567, user: 007, project: 1.10, roles: [admin], hash: '"+e.Hash+"'}\r\n"+
		"- {<<: *a, id: ABCDEF0123456789}\r\n---\r\n"))
	if err != nil || len(got) != 2 {
		t.Fatalf("got %v, %v", got, err)
	}
	if got[0].ID != "0123456701234567" || got[1].ID != "abcdef0123456789" || got[1].User != "007" || got[1].Project != "1.10" {
		t.Errorf("got %+v", got)
	}
}

func TestAnExpiryMayBeSpelledInSeveralWays(t *testing.T) {
	t.Parallel()
	token, line, _ := newToken(t, "alice", time.Time{})
	for _, typed := range []string{"2127-01-31 00:00:00Z", "2127-01-31t00:00:00z", "2127-01-31T02:00:00+0200"} {
		known, err := auth.OpenTokens("f", func(string) ([]byte, error) {
			return []byte("tokens:\n" + strings.Replace(line, "}", ", expires: "+typed+"}", 1)), nil
		})
		if err != nil {
			t.Fatalf("%s: %v", typed, err)
		}
		if got, err := known.Authenticate(t.Context(), token); err != nil || !got.Until.Equal(time.Date(2127, 1, 31, 0, 0, 0, 0, time.UTC)) {
			t.Errorf("%s: got %v, %v", typed, got.Until, err)
		}
	}
}
