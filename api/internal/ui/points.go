package ui

import (
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/web"
)

// momentFields are the fields of a forced failover's form that choose recovery points, as typed.
type momentFields struct {
	Recovery, Point string
	AllowGap        bool
}

func momentFieldsOf(form url.Values) momentFields {
	return momentFields{Recovery: form.Get("recovery"), Point: strings.TrimSpace(form.Get("point")), AllowGap: form.Has("allow_gap")}
}

// read returns the fields for a request. A planned failover hides them, so they must not count there.
func (m momentFields) read(mode string) (recovery string, point time.Time, err error) {
	if mode == client.Planned {
		return "", time.Time{}, nil
	}
	if m.Point == "" {
		return m.Recovery, time.Time{}, nil
	}
	if point, err = client.ParseMoment(m.Point, time.Now()); err != nil {
		return "", time.Time{}, objection(http.StatusBadRequest, "The recovery point %q %s.", web.Cut(m.Point), err)
	}
	return m.Recovery, point, nil
}

// allowsGap reports whether a request may use a time in a gap of the history.
func (m momentFields) allowsGap(mode string) bool {
	return m.AllowGap && m.Point != "" && mode != client.Planned
}
