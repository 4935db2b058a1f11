package kit

import (
	"testing"
	"time"
)

func TestTimesAreReadInEachSpellingOfISO8601(t *testing.T) {
	t.Parallel()
	for want, spellings := range map[string][]string{
		"2020-01-02T01:04:05Z": {
			"2020-01-02T03:04:05+02:00", "2020-01-02T03:04:05+0200", "2020-01-02T03:04:05+02", "2020-01-02 03:04:05 0200",
			"20200102T030405+0200", "2020-01-01T20:04:05-05", "2020-01-01T19:34:05-0530", "20200102T010405Z", "2020-1-2 01:04:5", "2020-01-02T1:04:05",
		},
		"2020-01-02T01:04:05.25Z": {"2020-01-02T03:04:05.250000+0200", "2020-01-02T01:04:05.25"},
		"2020-01-02T01:04:00Z":    {"2020-01-02T01:04", "20200102T0104", "2020-01-02T03:04+0200"},
		"2020-01-01T00:00:00Z":    {"2020", "2020-01", "2020-01-01", "20200101", "2020-01-01T00", "2020-01-01T02+02"},
		"":                        {"", "zzz", "202001", "2020-02-30", "2020-13", "2020-01-01T25", "2020-01-01T", "2020-01-01Z", "2020-01-01T00:00+2", "2020-01-01T00:00+9900"},
	} {
		for _, text := range spellings {
			got := ""
			if at, ok := parseTime(text); ok {
				got = at.UTC().Format(time.RFC3339Nano)
			}
			if got != want {
				t.Errorf("%q: got %q, want %q", text, got, want)
			}
		}
	}
}

// What Go writes as RFC 3339 is read as the same time.
func FuzzParseTime(f *testing.F) {
	f.Add("2020-01-02T03:04:05.5+0200")
	f.Fuzz(func(t *testing.T, text string) {
		at, ok := parseTime(text)
		if _, offset := at.Zone(); !ok || max(offset, -offset) >= 24*3600 {
			return
		}
		if again, ok := parseTime(at.Format(time.RFC3339Nano)); !ok || !again.Equal(at) {
			t.Errorf("%q is %v, and then %v", text, at, again)
		}
	})
}
