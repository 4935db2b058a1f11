package kit

import "net/http"

// Serving returns an error while the deployment moves in from Cinder or out to it. The log refuses
// every change then, but a handler must ask before it makes a driver act.
func (x *Exchange) Serving() error {
	if x.Known().Moving() == nil {
		return nil
	}
	if err := x.EnsureFresh(); err != nil { // the move may just have ended
		return err
	}
	if why := x.State.Moving(); why != nil { //mutant:driver-acts-during-a-move
		return why
	}
	return nil
}

// handle calls the handler of a route. During a move it refuses a change first, because the handler
// might blame a record that has not arrived yet, and the client would not try again.
func (x *Exchange) handle(rt Route) error {
	if err := x.authorizeSubject(); err != nil {
		return err
	}
	if rt.Method != http.MethodGet && !rt.DuringMove {
		if err := x.Serving(); err != nil {
			return err
		}
	}
	return rt.Handle(x)
}
