package openstack

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strings"

	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/api"
)

// Glance has no call that evaluates a policy. But it checks its policies before the rest of a request. So
// these checks send a request as the user that Glance must reject afterwards, before it touches a store.

// policyCheck marks such a request in Glance's log.
const policyCheck = "/file?policy-check"

// CheckDownload implements [api.Glance]. It asks for a range beyond the end of any image.
func (g *Glance) CheckDownload(ctx context.Context, token, id string) error {
	ranged := Glance{*g.withHeaders(func(h http.Header) { h.Set("Range", "bytes=4611686018427387904-") })}
	err := ranged.askFor(ctx, token, request{method: http.MethodGet, path: imagePath(id) + policyCheck}, nil)
	return unlessStatus(err, http.StatusRequestedRangeNotSatisfiable)
}

// CheckUpload implements [api.Glance]. It uploads to a temporary image without formats, which can take no data.
func (g *Glance) CheckUpload(ctx context.Context, token string, image api.Image) error {
	trial := api.Image{ID: uuid.NewString(), Name: image.Name, Visibility: image.Visibility, Properties: image.Properties}
	if _, err := g.CreateImage(ctx, token, trial); err != nil {
		return err
	}
	data := io.NewSectionReader(strings.NewReader("\x00"), 0, 1)
	err := g.askFor(ctx, token, request{method: http.MethodPut, path: imagePath(trial.ID) + policyCheck, data: data}, nil)

	// The node deletes the image, because a policy may forbid that to the user.
	discardErr := g.Discard(context.WithoutCancel(ctx), trial.ID)
	if err := unlessStatus(err, http.StatusBadRequest); err != nil {
		return err
	}
	return discardErr
}

// unlessStatus returns nil for the refusal that shows that the policy has passed.
func unlessStatus(err error, expected int) error {
	if refused, ok := errors.AsType[*api.GlanceRefusal](err); ok && refused.Status == expected {
		return nil
	}
	return err
}
