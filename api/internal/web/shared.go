package web

import (
	"bytes"
	"net/http"
	"sync/atomic"
	"time"
)

// sharedFor is how long an answer is reused. Its lags and its list of live members can be that much older.
const sharedFor = 20 * time.Millisecond

// SharedAnswer lets a burst of stale reads without further parameters share one answer, while the
// state stays the same. The answer must not depend on the caller.
type SharedAnswer struct{ last atomic.Pointer[encodedAnswer] }

type encodedAnswer struct {
	path    string
	index   uint64 // of the state
	made    time.Time
	body    []byte
	renewed atomic.Bool // a request makes the next one
}

// serves reports whether a request may reuse the answer. In the second half of its time, one request
// may not, and makes the next. Otherwise all that come after its end would make one each.
func (a *encodedAnswer) serves(x *Exchange, now time.Time) bool {
	if a == nil || a.index != x.State.Index() || a.path != x.Path {
		return false
	}
	age := now.Sub(a.made)
	return age < sharedFor/2 || age < sharedFor && a.renewed.Swap(true)
}

// Of returns a handler that answers with what view returns, as JSON.
func (s *SharedAnswer) Of(view func(*Exchange) (any, error)) Handler {
	return func(x *Exchange) error {
		if !x.stale() || len(x.Query) > 1 {
			return x.Show(view)
		}
		if err := x.EnsureFresh(); err != nil {
			return err
		}
		a, now := s.last.Load(), time.Now()
		if !a.serves(x, now) {
			shown, err := view(x)
			if err != nil {
				return err
			}
			var body bytes.Buffer
			if err := encode(&body, shown); err != nil {
				return err
			}
			a = &encodedAnswer{path: x.Path, index: x.State.Index(), made: now, body: body.Bytes()}
			s.last.Store(a)
		}
		x.Bytes(http.StatusOK, TypeJSON, a.body)
		return nil
	}
}

// Show answers with what view returns, as JSON.
func (x *Exchange) Show(view func(*Exchange) (any, error)) error {
	shown, err := view(x)
	if err != nil {
		return err
	}
	return x.JSON(http.StatusOK, shown)
}
