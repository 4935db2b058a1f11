package back

import (
	"fmt"
	"math"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/move/dump"
)

const (
	lastRune = 0xFFFF // Cinder's tables in MariaDB have three bytes for a character
	maxBytes = 65535  // of a column of the type TEXT
)

// fit returns values as Cinder's columns can hold them, and notes each that is not the same.
func (e *editor) fit(owner, table string, values columns) columns {
	fitted := columns{}
	for column, value := range values {
		fitted[column] = value
		if value == nil && column == "value" && strings.HasSuffix(table, "_metadata") {
			fitted[column] = "" // one NULL would break each of Cinder's lists that has the record
		} else if e.db.Dialect == dump.MariaDB {
			fitted[column] = fitMariaDB(value, width(table, column))
		}
		if fitted[column] != value {
			e.losses.add(misfit(table, column), fmt.Sprintf("%s: %s.%s", owner, table, column))
		}
	}
	return fitted
}

// misfit returns what it means to alter a column: only what people read may be altered.
func misfit(table, column string) lossKind {
	switch column {
	case "name", "description", "display_name", "display_description", "disabled_reason", "key", "value", "resource", "mountpoint", "attached_host":
		if table != initiatorTable && table != "volume_admin_metadata" {
			return lostText
		}
	}
	return lostValue
}

// width returns the most characters that a column holds in every schema.
func width(table, column string) int {
	switch table + "." + column {
	case "volume_attachment.connector", "volume_attachment.connection_info", "volume_glance_metadata.value":
		return maxBytes
	case "quota_usages.resource":
		return 300
	case "volumes.provider_location", "volumes.provider_auth":
		return 256
	case "volume_attachment.instance_uuid", "volume_attachment.attach_mode", "volumes._name_id", table + ".id":
		return 36
	}
	return 255
}

func fitMariaDB(value any, characters int) any {
	switch v := value.(type) {
	case int64:
		return min(max(v, math.MinInt32), math.MaxInt32)
	case string:
		return fitText(v, characters)
	}
	return value
}

func fitText(text string, characters int) string {
	var out strings.Builder
	for _, r := range text {
		if r > lastRune {
			r = utf8.RuneError
		}
		characters--
		if characters < 0 || out.Len()+utf8.RuneLen(r) > maxBytes {
			break
		}
		out.WriteRune(r)
	}
	return out.String()
}

// narrowJSON returns the same document without the characters that MariaDB refuses.
func narrowJSON(text string) string {
	var out strings.Builder
	for _, r := range text {
		if high, low := utf16.EncodeRune(r); r > lastRune {
			fmt.Fprintf(&out, `\u%04x\u%04x`, high, low)
		} else {
			out.WriteRune(r)
		}
	}
	return out.String()
}
