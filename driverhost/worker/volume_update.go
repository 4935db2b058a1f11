package worker

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm"
)

// Sealer encrypts the secrets that drivers report, before they enter the log.
type Sealer interface {
	// Seal returns a text that every node can unseal. It waits until enough nodes have its key.
	Seal(ctx context.Context, secret string) (string, error)

	// Unseal returns the secret in a sealed text. Its error names a missing key.
	Unseal(ctx context.Context, sealed string) (string, error)
}

// recordConverter converts between the records in the state and those of a driver. It seals the secrets that
// enter the log, and unseals those that go to the driver.
type recordConverter struct {
	*member
}

// keepsSecrets reports whether this node can seal.
func (rc *recordConverter) keepsSecrets() bool { return rc.cfg.Sealer != nil }

// seal leaves an empty text empty, as does unseal. So a backend without secrets needs no key.
func (rc *recordConverter) seal(ctx context.Context, secret string) (string, error) {
	if secret == "" {
		return "", nil
	}
	sealed, err := rc.cfg.Sealer.Seal(ctx, secret)
	if err != nil {
		return "", fmt.Errorf("encrypt the driver's secret: %w", err)
	}
	return sealed, nil
}

func (rc *recordConverter) unseal(ctx context.Context, sealed string) (string, error) {
	switch {
	case sealed == "":
		return "", nil
	case rc.cfg.Sealer == nil:
		return "", errors.New("this host has no keys for the secrets of drivers")
	}
	return rc.cfg.Sealer.Unseal(ctx, sealed)
}

// storable converts a driver's value for the log, which takes only UTF-8. Nil is empty.
func storable(value *string) string {
	if value == nil {
		return ""
	}
	return strings.ToValidUTF8(*value, string(utf8.RuneError))
}

// updateOf converts a driver's update for the log.
func (rc *recordConverter) updateOf(ctx context.Context, u driverhost.VolumeUpdate) (out fsm.VolumeUpdate, err error) {
	set := func(field, value *string, name fsm.Fields) {
		switch {
		case value == nil:
		case *value == "":
			out.Clear |= name
		default:
			*field = storable(value)
		}
	}

	set(&out.ProviderID, u.ProviderID, fsm.FieldProviderID)
	set(&out.ProviderLocation, u.ProviderLocation, fsm.FieldProviderLocation)
	set(&out.ReplicationExtendedStatus, u.ReplicationExtendedStatus, fsm.FieldReplicationExtendedStatus)
	set(&out.ReplicationDriverData, u.ReplicationDriverData, fsm.FieldReplicationDriverData)

	// The remaining fields are stored only if this node can seal secrets.
	if (u.ProviderAuth == nil && u.ProviderData == nil) || !rc.keepsSecrets() {
		return out, nil
	}
	set(&out.ProviderData, u.ProviderData, fsm.FieldProviderData)
	set(&out.ProviderAuth, u.ProviderAuth, fsm.FieldProviderAuth)
	out.ProviderAuth, err = rc.seal(ctx, out.ProviderAuth) //mutant:credentials-in-the-log
	return out, err
}

// checkCopyHasReplica fails the destination of a migration if the driver has not given it the requested replica.
// Otherwise the migration would delete its source without waiting for a replica (G21).
func checkCopyHasReplica(s *fsm.State, volumeID string, u driverhost.VolumeUpdate) error {
	v, _ := s.Volume(volumeID)
	denied := u.HasReplica != nil && !*u.HasReplica
	if denied && v.Role == fsm.RoleCopy && v.Replicated {
		return WithCause(fsm.ReplicaUnconfirmed, errors.New("the driver has created the destination without a replica"))
	}
	return nil
}
