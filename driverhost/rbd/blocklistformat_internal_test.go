package rbd

import (
	"maps"
	"testing"
	"time"
)

func TestBlocklistYieldsOnlySingleClients(t *testing.T) {
	got := parseBlocklist(`192.0.2.1:0/3710147553 2027-01-04T23:11:29.500000+0100
v1:192.0.2.2:0/17 2027-01-04T22:00:00.000000+0000
[2001:db8::1]:0/99 tomorrow
192.0.2.3:0/0 2027-01-04T22:00:00.000000+0000
192.0.2.4:6800/1234 2027-01-04T22:00:00.000000+0000
cidr:192.0.2.0:0/24 2027-01-04T22:00:00.000000+0000
listed 6 entries
`)
	want := map[string]time.Time{
		"192.0.2.1:0/3710147553": time.Date(2027, 1, 4, 22, 11, 29, 5e8, time.UTC),
		"192.0.2.2:0/17":         time.Date(2027, 1, 4, 22, 0, 0, 0, time.UTC),
		"[2001:db8::1]:0/99":     {},
	}
	if !maps.EqualFunc(got, want, time.Time.Equal) {
		t.Errorf("got %v, want %v", got, want)
	}
}
