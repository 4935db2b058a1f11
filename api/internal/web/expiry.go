package web

import (
	"fmt"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/fsm"
)

// A request for a failover or a run may time out at the caller, and still commit later. So such requests expire
// (G20). This file tells the caller until when one may begin, and drops one whose caller has already left.

// MayBegin notes that the request can begin a failover or a run, see [Exchange.Fault].
func (x *Exchange) MayBegin() { x.begins = true }

// RequestExpiry is how long a failover or run may still begin after its caller has given up. It adds a
// second, because times are shown without fractions.
const RequestExpiry = fsm.RequestLifetime + time.Second

// Fault is like [FaultOf], with the names of [Exchange.Naming]. If a failover or run may begin although its request
// got no answer from a leader, the fault says until when.
func (x *Exchange) Fault(err error) Fault {
	f := namedFault(err, x.Naming())
	if !x.begins || f.Cause != (Cause{Subject: client.SubjectUnanswered}) {
		return f
	}

	// The command may still commit, so tell the caller how long to expect that.
	f.ExpiresIn = RequestExpiry.String()
	until := time.Now().Add(RequestExpiry).UTC().Format(time.RFC3339)
	f.Message = fmt.Sprintf(MsgNoLeader+" The failover or run may still begin until %s, and then the request expires. "+
		"Look with 'lockstep status', or repeat the request with the same Idempotency-Key.", until)
	return f
}

// refuseAbandoned keeps a command that can begin a failover or a run out of the log if its client has
// left. The request may have waited for minutes in the socket of a stalled node, and net/http notices
// the end of a connection only in the background.
func (x *Exchange) refuseAbandoned(cmd fsm.Command) error {
	id, _ := x.Known().Expiring(cmd)
	if id == "" {
		return nil
	}

	// Only a new run expires, or one whose failover has not begun. A later retry or skip does not.
	run, runExists := x.Known().Run(id)
	awaitsFailover := runExists && run.Kind == fsm.RunFailover && run.Failover == ""
	if !runExists || awaitsFailover {
		x.MayBegin()
	}

	if c := x.Conn(); x.Context().Err() != nil || (c != nil && hungUp(c.Conn)) { //mutant:abandoned-request-proposed
		return fmt.Errorf("%w: the client has left, or its time is up", fsm.ErrNoLeader)
	}
	return nil
}
