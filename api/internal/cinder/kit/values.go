package kit

import (
	"strings"

	"github.com/lockstep-storage/lockstep/fsm"
)

// LocalProtocol is the connection type of volumes that are local files or devices.
const LocalProtocol = "local"

// WithPool appends the backend's only pool to the name of a cluster or service.
func WithPool(name string) string {
	if _, backend, ok := strings.Cut(name, "@"); ok {
		return name + "#" + backend
	}
	return name
}

// InPool appends a pool to the name of a cluster or service, or if pool is empty its only one.
func InPool(name, pool string) string {
	if pool == "" || name == "" {
		return WithPool(name)
	}
	return name + "#" + pool
}

// WithoutPool removes the pool from a name.
func WithoutPool(name string) string {
	name, _, _ = strings.Cut(name, "#")
	return name
}

// Link leads to a record, or to the next page of a list.
type Link struct {
	Href string `json:"href"`
	Rel  string `json:"rel"`
}

// Links returns the links to one of the project's records.
func (x *Exchange) Links(noun, id string) []Link {
	base, path := x.Base(), "/"+x.Project+"/"+noun+"/"+id
	return []Link{{base + "/v3" + path, "self"}, {base + path, "bookmark"}}
}

// Metadata returns key-value pairs as a JSON object.
func Metadata(pairs []fsm.KeyValue) map[string]any {
	m := make(map[string]any, len(pairs))
	for _, kv := range pairs {
		m[kv.Key] = kv.Value
		if kv.Null {
			m[kv.Key] = nil
		}
	}
	return m
}

// Stamp formats a time as Cinder does, with nil for zero.
func Stamp(t fsm.Time) any {
	if t == 0 {
		return nil
	}
	return t.Time().Format("2006-01-02T15:04:05.000000")
}

// OrNull returns nil, null in JSON, for an empty string.
func OrNull(text string) any {
	switch text {
	case "":
		return nil
	case blank:
		return ""
	}
	return text
}
