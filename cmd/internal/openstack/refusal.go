package openstack

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"html"
	"io"
	"net/http"
	"regexp"
	"strings"
)

const (
	// maxRefusal is how many bytes of a refusal are read.
	maxRefusal = 16 << 10
	// maxReason is how many characters of it are repeated.
	maxReason = 300
)

// markup matches the tags that Glance has even in its JSON.
var markup = regexp.MustCompile(`<[^<>]*>`)

// Refusal is an answer of a service that is not a success.
type Refusal struct {
	service string
	status  int
	fault   string // Nova's name for it, as in itemNotFound; empty for a proxy's answer
	reason  string
}

// Error names the service, and says what it has answered.
func (r *Refusal) Error() string {
	return fmt.Sprintf("%s answered %d: %s", r.service, r.status, r.reason)
}

// Status returns the HTTP status of the [*Refusal] in err, or 0.
func Status(err error) int {
	if r, ok := errors.AsType[*Refusal](err); ok {
		return r.status
	}
	return 0
}

// Final reports whether a service has refused a request itself, so that it is useless to repeat it.
func Final(err error) bool {
	switch status := Status(err); status {
	case http.StatusUnauthorized, http.StatusRequestTimeout, http.StatusTooManyRequests:
		return false
	default:
		return status >= http.StatusBadRequest && status < http.StatusInternalServerError
	}
}

func newRefusal(name string, resp *http.Response) *Refusal {
	type fault struct {
		Message string `json:"message"`
	}
	body, _ := io.ReadAll(io.LimitReader(resp.Body, maxRefusal)) // the status is enough
	r := &Refusal{service: name, status: resp.StatusCode, reason: string(body)}
	var named map[string]fault
	var plain fault
	if json.Unmarshal(body, &named) == nil {
		for kind, f := range named {
			r.fault, r.reason = kind, f.Message
		}
	} else if json.Unmarshal(body, &plain) == nil {
		r.reason = plain.Message
	}
	words := strings.Fields(html.UnescapeString(markup.ReplaceAllString(r.reason, " ")))
	r.reason = fmt.Sprintf("%.*s", maxReason, cmp.Or(strings.Join(words, " "), http.StatusText(r.status)))
	return r
}
