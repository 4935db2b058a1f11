package v1

import (
	"net/http"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/cover"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
)

func (h *Handlers) verificationRoutes() []web.Route {
	const path = "/v1/clusters/:name/verification"
	return []web.Route{
		{Method: http.MethodGet, Path: path, Access: web.Needs("lockstep:clusters:get"), Handle: shown(showVerification)},
		{Method: http.MethodPut, Path: path, Access: web.Needs("lockstep:verification:set"), Handle: h.setVerification},
		{
			Method: http.MethodPost, Path: path, Access: web.Needs("lockstep:verification:start"),
			Done: http.StatusNoContent, Handle: h.startVerification,
		},
	}
}

// existingCluster returns the name in the path, if that cluster exists.
func existingCluster(x *web.Exchange) (string, error) {
	name := x.Param("name")
	return name, knownCluster(x, name)
}

// showVerification answers GET /v1/clusters/{name}/verification.
func showVerification(x *web.Exchange) (any, error) {
	name, err := existingCluster(x)
	if err != nil {
		return nil, err
	}
	only := x.Query.Get("volume_id")
	return cover.Verification(x.State, name, func(v *fsm.Volume) bool { return only == "" || v.ID == only }), nil
}

// setVerification answers PUT /v1/clusters/{name}/verification.
func (h *Handlers) setVerification(x *web.Exchange) error {
	var asked client.VerificationSettings
	if err := x.Decode(h.schemas, "verification_set", &asked); err != nil {
		return err
	}

	name, err := existingCluster(x)
	if err != nil {
		return err
	}

	change := fsm.SetVerification{Cluster: name, Enabled: asked.Enabled, Rate: asked.Rate}
	period, err := durationOf("period", asked.Period)
	switch {
	case err != nil:
		return err
	case asked == client.VerificationSettings{}:
		return web.BadRequest("The request changes nothing: give enabled, period or rate.")
	case period != nil && *period == 0:
		return web.FieldFault("period", asked.Period, "period must not be zero: to turn verification off, set enabled to false.")
	case period != nil:
		change.Period = *period
	}

	if err := x.Commit(change.Cluster, change); err != nil {
		return err
	}
	return x.JSON(http.StatusOK, cover.Verification(x.State, change.Cluster, func(*fsm.Volume) bool { return true }))
}

// startVerification answers POST /v1/clusters/{name}/verification.
func (h *Handlers) startVerification(x *web.Exchange) error {
	var asked client.VerificationRequest
	if err := x.Decode(h.schemas, "verification_start", &asked); err != nil {
		return err
	}
	if asked.TrustVolumes && len(asked.Volumes) == 0 {
		return web.FieldFault("trust_volumes", "true", "trust_volumes needs volumes: name each volume whose data you have checked.")
	}
	name, err := existingCluster(x)
	if err != nil {
		return err
	}
	return commitChange(x, name, fsm.RequestVerification{Cluster: name, Volumes: asked.Volumes, TrustVolumes: asked.TrustVolumes})
}
