package kit

import (
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// Prefixed turns a conflict with one of some reasons into status 400, with the words that Cinder
// puts before its sentence. It returns any other error unchanged.
func Prefixed(err error, prefixes map[fsm.Reason]string) error {
	if r, refused := web.RefusedFor(err, fsm.ErrConflict); refused {
		if prefix, ok := prefixes[r.Reason]; ok {
			return web.BadRequest("%s%s", prefix, explain.Refusal(r))
		}
	}
	return err
}
