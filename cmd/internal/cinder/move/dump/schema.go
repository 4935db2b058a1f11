package dump

import (
	_ "embed" // for the tables
	"strings"
)

// release returns the releases of OpenStack that have a schema, or "" if it is unknown.
// read-cinder.py lists the same schemas.
func release(schema string) string {
	switch schema {
	case "c92a3e68beed":
		return "Zed"
	case "daa98075b90d":
		return "2023.1"
	case "89aa6f9639f9", "b8660621f1b9", "9ab1b092a404", "b7b88f50aab5":
		return "between 2023.1 and 2024.1"
	case "9c74c1c6971f":
		return "2024.1 or later"
	case "385d1313da9a":
		return "later than 2026.1"
	}
	return ""
}

// kind is what a column holds.
type kind int

const (
	unknown kind = iota
	text
	number
	instant
)

//go:embed tables.txt
var tablesText string

// tables returns the columns of each of Cinder's tables.
func tables() map[string]map[string]kind {
	kinds := map[string]kind{"": text, "n": number, "t": instant}
	all := map[string]map[string]kind{}
	for line := range strings.Lines(tablesText) {
		table, rest, _ := strings.Cut(line, " ")
		if table == "#" {
			continue
		}
		all[table] = map[string]kind{}
		for field := range strings.FieldsSeq(rest) {
			column, suffix, _ := strings.Cut(field, ":")
			all[table][column] = kinds[suffix]
		}
	}
	return all
}
