package client

import "strings"

// IsHidden reports whether a report has replaced an ID, because the caller may not see its project. No
// request finds a record by such a replacement, which is always in parentheses.
func IsHidden(id string) bool { return strings.HasPrefix(id, "(") }
