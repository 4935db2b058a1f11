package api

import (
	"errors"
	"net/http"

	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/raftnode/connlimit"
)

const (
	// guardMethod is the only internal method that a guard's token allows, and needs no certificate.
	guardMethod  = "guard"
	maxGuardBody = 4 << 10
)

// ErrUnknownGuard means that a request does not have the token of a registered guard.
var ErrUnknownGuard = errors.New("unknown guard")

// answerGuard answers the guard of a compute host. The body has its token.
func (s *Server) answerGuard(x *web.Exchange) error {
	x.MaxBody = maxGuardBody
	x.ChargeBodyTo(s.guardBodies)
	body, err := x.Read()
	if err != nil {
		return err
	}
	answer, err := s.cfg.AnswerGuard(body)
	if errors.Is(err, ErrUnknownGuard) {
		return web.NewFault(http.StatusForbidden, "No guard has this host and token: check host and token_file, or run 'lockstep guard add'.")
	}
	if err != nil {
		return err
	}
	x.FromNode = true // renewals stay out of the audit log
	x.Conn().Prove(connlimit.User)
	x.Bytes(http.StatusOK, typeBinary, answer)
	return nil
}
