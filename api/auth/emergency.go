package auth

import (
	"context"
	"slices"
	"strings"
)

// emergencyUserPrefix marks the user of an emergency token in the audit log and in all records. It
// also keeps that user apart from every user of Keystone.
const emergencyUserPrefix = "local:"

// IsLocalToken reports whether a token has the form of those from [NewToken]. Such a token is
// never sent to Keystone or to another OpenStack service.
func IsLocalToken(token string) bool { return strings.HasPrefix(token, tokenPrefix) }

// identifyLocally checks an emergency token. It shares no lock and no queue with the requests to
// Keystone, so it does not wait for them.
func (k *Keystone) identifyLocally(ctx context.Context, token string) (Caller, error) {
	if k.cfg.EmergencyTokens == nil {
		return Caller{}, ErrUnauthorized
	}
	caller, err := k.cfg.EmergencyTokens.Authenticate(ctx, token)
	if err != nil {
		return Caller{}, err
	}
	caller.User = emergencyUserPrefix + caller.User

	// Rules of oslo.policy may ask for roles, projects and scopes that only Keystone can grant.
	caller.insteadOfRules = DefaultPolicies()
	return caller, nil
}

// HasEmergencyAccess reports whether an unexpired emergency token has the role operator or admin.
func (k *Keystone) HasEmergencyAccess() bool {
	if k.cfg.EmergencyTokens == nil {
		return false
	}
	for _, entry := range k.cfg.EmergencyTokens.current.Load().byID {
		mayFailOver := slices.Contains(entry.Roles, RoleAdmin) || slices.Contains(entry.Roles, RoleOperator)
		if mayFailOver && k.cfg.EmergencyTokens.isUsable(entry) {
			return true
		}
	}
	return false
}
