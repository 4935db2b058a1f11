package fsm

import "github.com/lockstep-storage/lockstep/fsm/internal/tree"

// maxRevokedTokens bounds the revocations of a deployment, which never end.
const maxRevokedTokens = 100_000

// revokedToken is a token of the nodes' files that no node accepts. The record outlasts every restore.
type revokedToken struct {
	ID string `cbor:"1,keyasint"`
}

type revokedTokenTable struct {
	revokedTokens tree.Map[string, *revokedToken]
}

func (t *revokedTokenTable) copyFrom(s *State) { t.revokedTokens = tree.Copy(s.revokedTokens) }

func (t *revokedTokenTable) sections(*State) []section {
	return []section{sectionOf(113, t.revokedTokens, t.putRevokedToken)}
}

func (t *revokedTokenTable) putRevokedToken(r *revokedToken) { t.revokedTokens.Set(r.ID, r) }

// IsTokenRevoked reports whether any node has recorded the revocation of the token with an ID.
func (s *State) IsTokenRevoked(id string) bool {
	_, isRevoked := s.revokedTokens.Get(id)
	return isRevoked
}

// RevokeTokens makes all nodes refuse some tokens, whatever their files say. It cannot be undone.
type RevokeTokens struct {
	IDs []string `cbor:"1,keyasint,omitempty" items:"1000"`
}

func (c RevokeTokens) apply(s *State, _ Meta) error {
	for _, id := range c.IDs {
		if err := checkName("id", id); err != nil {
			return err
		}
	}
	if s.revokedTokens.Len() >= maxRevokedTokens {
		return refuseField(ErrTooLarge, RuleInvalid, "ids", len(c.IDs)).allowing("none, because the log has too many revocations")
	}
	for _, id := range c.IDs {
		s.putRevokedToken(&revokedToken{ID: id})
	}
	return nil
}
