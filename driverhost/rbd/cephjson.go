package rbd

import (
	"encoding/json"
	"regexp"
)

// stringOrNonNumber matches a JSON string, or what C prints for a float that is not finite.
var stringOrNonNumber = regexp.MustCompile(`"(?:[^"\\]|\\.)*"|-?\b(?:inf|nan)\b`)

// decodeCephJSON decodes a monitor's answer. Before 18.2.5, Ceph may print a score of a pool as inf, which
// is no JSON. Such a value counts as absent.
func decodeCephJSON(raw []byte, answer any) error {
	if !json.Valid(raw) {
		raw = stringOrNonNumber.ReplaceAllFunc(raw, func(match []byte) []byte {
			if match[0] == '"' {
				return match
			}
			return []byte("null")
		})
	}
	return json.Unmarshal(raw, answer)
}
