package kit

import (
	"cmp"
	"fmt"
	"regexp"
	"time"
)

// isoTime matches the spellings of ISO 8601 that Cinder reads: with or without dashes and
// colons, and without any number of fields at the end. A space may stand for the plus of an
// offset, because that is what a query makes of a plus that was not escaped.
var isoTime = regexp.MustCompile(`^(\d{4})(?:(?:-(\d\d?)|(\d\d))(?:(?:-(\d\d?)|(\d\d))` +
	`(?:[T ](?:(\d\d)(?::?(\d\d))?|(\d):(\d\d))(?::?(\d\d?)(\.\d+)?)?` +
	`(?:Z|([-+ ])(\d\d):?(\d\d)?)?)?)?)?$`)

// parseTime parses an ISO 8601 time. Without a zone it is UTC.
func parseTime(text string) (at time.Time, ok bool) {
	m := isoTime.FindStringSubmatch(text)
	if m == nil || m[3] != "" && m[4]+m[5] == "" { // 202001 could be a date with a short year
		return time.Time{}, false
	}
	sign := "+"
	if m[12] == "-" {
		sign = "-"
	}
	at, err := time.Parse(time.RFC3339, fmt.Sprintf("%s-%02s-%02sT%02s:%02s:%02s%s%s%02s:%02s",
		m[1], cmp.Or(m[2], m[3], "1"), cmp.Or(m[4], m[5], "1"), m[6]+m[8], m[7]+m[9], m[10], m[11], sign, m[13], m[14]))
	return at, err == nil
}
