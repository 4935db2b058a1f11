package ui

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"net/url"
	"strings"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

func pathOfVolume(id string) string { return root + "/volumes/" + url.PathEscape(id) }

func protectionOf(ctx context.Context, c *client.Client, id string) (client.VolumeProtection, error) {
	found, err := c.VolumeProtections(ctx, client.ProtectionQuery{Volume: id, All: true})
	if err != nil {
		return client.VolumeProtection{}, err
	}
	if len(found.Volumes) == 0 {
		return client.VolumeProtection{}, objection(http.StatusNotFound, "There is no volume %s that you may see. Search the list of volumes.", web.Cut(id))
	}
	return found.Volumes[0], nil
}

func proposeAcceptance(ctx context.Context, c *client.Client, t advice.Task) (proposal, error) {
	block, err := c.VolumeBlock(ctx, t.ID)
	if refused, ok := errors.AsType[*client.Error](err); ok && (refused.Status == http.StatusNotFound || refused.Status == http.StatusConflict) {
		return nothingToDo(pathOfVolume(t.ID), "No blocked volume has the id %s.", web.Cut(t.ID))
	}
	if err != nil {
		return proposal{}, err
	}
	name := cmp.Or(block.Name, block.ID)
	if !block.Acceptable {
		return nothingToDo(root, "Volume %s may have the data of two projects, so it cannot be accepted.", name)
	}
	return proposal{
		Question: "Use volume " + name + " as it is?",
		Stakes:   advice.Acceptance(block),
		Confirm:  name,
		Verb:     "Accept",
		Back:     root, // a disk of Nova has no page
		do:       func(s submission) error { return s.api.AcceptVolume(ctx, block) },
	}, nil
}

func proposeForgetting(ctx context.Context, c *client.Client, t advice.Task) (proposal, error) {
	v, err := protectionOf(ctx, c, t.ID)
	if err != nil {
		return proposal{}, err
	}
	name := cmp.Or(v.Name, v.ID)
	if v.Cause.Code != string(preflight.LeftBehind) {
		return nothingToDo(pathOfVolume(v.ID), "Volume %s has not stayed at another site.", name)
	}
	return proposal{
		Question: "Forget volume " + name + " and its snapshots?",
		Stakes:   []string{"Do this only if " + v.Cause.SitePhrase(v.Cause.Site) + " will not come back. Their data stay there, but Lockstep no longer lists them."},
		Confirm:  name,
		Verb:     "Forget",
		Back:     root + "/volumes",
		do:       func(s submission) error { return s.api.ForgetVolume(ctx, v.ID, v.Cause.Site) },
	}, nil
}

func proposeRetype(ctx context.Context, c *client.Client, t advice.Task) (proposal, error) {
	v, err := protectionOf(ctx, c, t.ID)
	if err != nil {
		return proposal{}, err
	}
	var types []string
	for candidate, err := range c.VolumeTypes(ctx) {
		if err != nil {
			return proposal{}, err
		}
		if candidate.Name != v.Type && strings.EqualFold(candidate.ExtraSpecs[client.SpecReplicated], client.SpecYes) {
			types = append(types, candidate.Name)
		}
	}
	if len(types) == 0 {
		return nothingToDo(pathOfVolume(v.ID), "There is no other replicated type. To make one, type: lockstep volume type create NAME --replicated")
	}

	return proposal{
		Question: "Give volume " + cmp.Or(v.Name, v.ID) + " a replicated type?",
		Stakes:   []string{"If the new type needs it, the volume is copied. It is protected once its replica is complete."},
		Fields:   []field{{Name: "type", Label: "New type", Options: types}},
		Verb:     "Change the type",
		Back:     pathOfVolume(v.ID),
		unseen:   v.Type,
		do: func(s submission) error {
			return s.api.RetypeVolume(ctx, v.ID, client.Retype{Type: s.Text("type"), Migrate: true})
		},
	}, nil
}

func proposeVerification(ctx context.Context, c *client.Client, t advice.Task) (proposal, error) {
	v, err := protectionOf(ctx, c, t.ID)
	if err != nil {
		return proposal{}, err
	}
	return proposal{
		Question: "Compare volume " + cmp.Or(v.Name, v.ID) + " with its replicas?",
		Stakes:   []string{"The comparison runs in the background. The page of the volume shows its result."},
		Verb:     "Verify",
		Back:     pathOfVolume(v.ID),
		do: func(s submission) error {
			return s.api.StartVerification(ctx, v.Cluster, client.VerificationRequest{Volumes: []string{v.ID}})
		},
	}, nil
}
