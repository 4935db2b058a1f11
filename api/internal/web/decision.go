package web

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/lockstep-storage/lockstep/api/auth"
	"github.com/lockstep-storage/lockstep/fsm"
)

// Decision is the audit record of a request that asked for a change, or that the node refused.
// It holds no token, no password and no connection data.
type Decision struct {
	At       time.Time `json:"at"`
	Request  string    `json:"request"`           // request ID, as in the node's log
	User     string    `json:"user,omitempty"`    // empty if the caller did not authenticate
	Project  string    `json:"project,omitempty"` // of the caller
	Roles    []string  `json:"roles,omitempty"`
	From     string    `json:"from"` // IP address of the client, also behind a trusted proxy
	Method   string    `json:"method"`
	Path     string    `json:"path"`
	Asked    Asked     `json:"asked,omitempty"`
	Reason   string    `json:"reason,omitempty"` // that the caller gave
	Status   int       `json:"status"`
	Code     fsm.Code  `json:"code,omitempty"`     // of a refusal
	Failover string    `json:"failover,omitempty"` // ID of the failover that the request began

	// Suppressed counts the refusals before this decision that exceeded the limit on
	// records of them.
	Suppressed uint64 `json:"suppressed,omitempty"`
}

// Asked holds the fields of a request that say what the caller wants. Any other field of
// a body may be a secret.
type Asked map[string]string

// String returns the fields as name=value, sorted by name.
func (a Asked) String() string {
	var fields []string
	for _, name := range slices.Sorted(maps.Keys(a)) {
		fields = append(fields, name+"="+a[name])
	}
	return strings.Join(fields, " ")
}

const (
	maxNoted = 255 // characters of a value in a decision

	// longestName is the length from which a name in noauth mode is taken for a token. A
	// client that is set up for Keystone sends its token to every node.
	longestName = 64
)

// Limits on the decisions about callers that a node refuses. A stranger could otherwise
// fill the disk.
const (
	refusalsPerSecond, refusalBurst       = 20, 100
	refusalsPerSecondOfOne, refusalsOfOne = 1, 10
)

// Decisions limits how many refusals are recorded.
type Decisions struct {
	ofOne, all *Pacer
	suppressed atomic.Uint64
}

// NewDecisions returns the limits of a server.
func NewDecisions() *Decisions {
	return &Decisions{ofOne: NewPacer(refusalsPerSecondOfOne, refusalsOfOne), all: NewPacer(refusalsPerSecond, refusalBurst)}
}

// Of returns the decision of an exchange that has ended. It reports false if the exchange
// needs no record: a read, a request of another node, one refusal too many, or a request
// whose nested one has a record.
func (d *Decisions) Of(x *Exchange, now time.Time) (Decision, bool) {
	if x.FromNode || x.passed.Load() > 0 {
		return Decision{}, false
	}

	// A read is recorded only if access was denied.
	denied := x.Status == http.StatusUnauthorized || x.Status == http.StatusForbidden
	isRead := (x.reads() && !x.wrote) || x.looks
	if isRead && !denied {
		return Decision{}, false
	}

	// Limit the rate of the records that a stranger can cause.
	refused := denied || x.Status == http.StatusTooManyRequests
	if (refused || !x.known) && (!d.ofOne.Allow(x.address(), now) || !d.all.Allow("", now)) { //mutant:guesses-fill-the-disk
		d.suppressed.Add(1)
		return Decision{}, false
	}

	asked := x.asked()
	reason := cmp.Or(asked["disabled_reason"], asked["reason"]) //mutant:reason-not-recorded
	delete(asked, "reason")
	delete(asked, "disabled_reason")

	return Decision{
		At:         now.UTC(),
		Request:    x.ID,
		User:       x.userName(),
		Project:    noted(x.Project),
		Roles:      x.roleNames(),
		From:       x.host(),
		Method:     noted(x.Request.Method),
		Path:       Cut(x.Path),
		Asked:      asked,
		Reason:     reason,
		Status:     x.Status,
		Code:       x.Refused,
		Failover:   x.Header().Get(HeaderFailover),
		Suppressed: d.suppressed.Swap(0),
	}, true
}

// userName returns the caller's name. Without authentication, the name is the token that
// the client sent.
func (x *Exchange) userName() string {
	if x.TrustsClients() && len(x.User) > longestName {
		return "(a token)"
	}
	return noted(x.User)
}

// Requester returns the user to record with a change that the retention lock may delay.
func (x *Exchange) Requester() string { return fmt.Sprintf("%.*s", maxNoted, x.userName()) }

func (x *Exchange) roleNames() []string {
	if x.known && x.rights == nil { // every caller may do everything
		return []string{auth.RoleAdmin}
	}
	return x.roles
}

// host returns the IP address from which the request came.
func (x *Exchange) host() string {
	if !x.origin.client.IsValid() {
		return x.Request.RemoteAddr
	}
	return x.origin.client.String()
}

// isAsked reports whether a field of a request is safe to copy into its audit record.
func isAsked(name string) bool {
	switch name {
	case "accept_findings", "address", "all", "allow_attached_volume", "attachment_id", "backend_id", "binary", "cascade", "cluster", "digest", "disabled_reason", "drill_every", "enable", "force", "format", "group", "group_type",
		"host", "hosts_off", "id", "keep", "leave", "level", "lost_hosts", "max_loss", "mode", "name", "new_size", "new_type", "project", "projects", "property", "rate", "reason", "readonly", "remove_node_after", "replace", "replace_voter_after", "sample", "secondary_backend_id",
		"server", "servers", "size", "snapshot_id", "status", "unset", "vol_type_id", "volume_id", "volume_type", "volume_uuid", "voters",
		"every", "expire_orphaned", "limit", "lock", "period", "scope":
		return true
	}
	return false
}

// asked returns what the query and the body ask for. It looks only at a body that a
// handler has read.
func (x *Exchange) asked() Asked {
	asked, body := Asked{}, x.askedBody()
	name, inner := onlyObject(body)
	if name != "" {
		body = inner
	}
	if name != "" && strings.HasSuffix(x.Route, "/action") {
		asked["action"] = noted(name)
	}
	for name := range x.Query {
		if isAsked(name) {
			asked.note(name, x.Query.Get(name))
		}
	}
	for name, value := range body { // it takes precedence
		if isAsked(name) {
			asked.note(name, scalar(value))
		}
	}
	return asked
}

func (a Asked) note(name, value string) {
	if value != "" {
		a[name] = noted(value)
	}
}

// askedBody returns the fields of the body. It returns none if users choose their names,
// as those of metadata: such a field may hold anything.
func (x *Exchange) askedBody() (body map[string]json.RawMessage) {
	if strings.Contains(x.Route, "metadata") || strings.Contains(x.Route, "_specs") { //mutant:metadata-in-the-audit-log
		return nil
	}
	if x.object == nil {
		_ = json.Unmarshal(x.content, &x.object) // the handler has refused a body that is no object
	}
	return x.object
}

// onlyObject returns the only field of a body, if that is an object or null, as in Cinder's
// API.
func onlyObject(body map[string]json.RawMessage) (name string, inner map[string]json.RawMessage) {
	for name, value := range body {
		if len(body) == 1 && json.Unmarshal(value, &inner) == nil {
			return name, inner
		}
	}
	return "", nil
}

// scalar returns a JSON text, number or boolean as text, and a list of texts with commas. It
// returns "" for other values.
func scalar(raw json.RawMessage) string {
	if len(raw) == 0 {
		return ""
	}
	switch raw[0] {
	case '{', 'n':
		return ""
	case '[':
		var list []string
		if json.Unmarshal(raw, &list) != nil {
			return ""
		}
		return strings.Join(list, ",")
	case '"':
		return textOf(raw)
	}
	return string(raw)
}

// noted shortens a value for a decision.
func noted(value string) string {
	n := 0
	for i := range value {
		if n == maxNoted {
			return strings.ToValidUTF8(value[:i], "") + "..."
		}
		n++
	}
	return value
}
