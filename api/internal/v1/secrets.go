package v1

import (
	"context"
	"errors"
	"net/http"

	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
)

// Sealer encrypts the secrets of imported records before they enter the log.
type Sealer interface {
	// Seal returns a text that every node can unseal.
	Seal(ctx context.Context, secret string) (string, error)

	// Unseal returns the secret in a sealed text. Its error names a missing key.
	Unseal(ctx context.Context, sealed string) (string, error)
}

var errNoSealer = errors.New("this node keeps no secrets")

// seal returns a record with its secrets encrypted.
func (h *Handlers) seal(ctx context.Context, r fsm.Record) (fsm.Record, error) {
	return h.convertSecrets(ctx, r, Sealer.Seal)
}

// unseal returns a record with its secrets in clear.
func (h *Handlers) unseal(ctx context.Context, r fsm.Record) (fsm.Record, error) {
	return h.convertSecrets(ctx, r, Sealer.Unseal)
}

func (h *Handlers) convertSecrets(ctx context.Context, r fsm.Record, convert func(Sealer, context.Context, string) (string, error)) (fsm.Record, error) {
	converted, err := r.WithSecrets(func(text string) (string, error) {
		if h.Sealer == nil {
			return "", errNoSealer
		}
		return convert(h.Sealer, ctx, text)
	})
	if err != nil && ctx.Err() == nil { // a timeout stays one, so that the client tries again
		key := r.Key()
		err = web.NewFault(http.StatusConflict, "The secrets of %s %s cannot move: %v", key.Kind, web.Cut(key.ID), err)
	}
	return converted, err
}
