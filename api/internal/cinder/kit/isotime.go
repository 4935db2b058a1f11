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
	if m == nil {
		return time.Time{}, false
	}

	// The month, day, hour and minute each have two alternative groups, of which at most one has matched.
	year := m[1]
	month := m[2] + m[3]
	day := m[4] + m[5]
	hour := m[6] + m[8]
	minute := m[7] + m[9]
	second := m[10]
	fraction := m[11]

	monthLacksDash := m[3] != ""
	if monthLacksDash && day == "" { // 202001 could be a date with a short year
		return time.Time{}, false
	}

	sign := "+"
	if m[12] == "-" {
		sign = "-"
	}

	// Write the time in RFC 3339. The verb %02s turns a missing field into "00".
	date := fmt.Sprintf("%s-%02s-%02s", year, cmp.Or(month, "1"), cmp.Or(day, "1"))
	clock := fmt.Sprintf("%02s:%02s:%02s%s", hour, minute, second, fraction)
	offset := fmt.Sprintf("%s%02s:%02s", sign, m[13], m[14])
	at, err := time.Parse(time.RFC3339, date+"T"+clock+offset)
	return at, err == nil
}
