// Package kit holds what the resources of Cinder's API share: the exchange, microversions,
// lists, faults, and lookups that hide the records of other projects.
package kit

import (
	"io/fs"

	"github.com/lockstep-storage/lockstep/api/internal/web"
)

// Resource is what one package adds to the API.
type Resource struct {
	Routes  []Route
	Actions []Action

	// Files holds the schemas of request bodies as schemas/NAME.json, and the description
	// as openapi/*.yaml. All resources share one space of names.
	Files fs.FS
}

// Route is one line of the route table. Its path has no project. A route that ends in
// /:id/action has neither Access nor Handle: each [Action] brings its own.
type Route struct {
	Method, Path string
	Since        Microversion // first one that has the route; 0 means all
	Access       web.Access
	Acts         bool // makes a driver connect a server, although it only reads
	DuringMove   bool // its handler is called during a move, too
	Done         int  // status for a retry of a request that succeeded, if its record is gone
	Handle       func(*Exchange) error
}

// RecordOr returns the rules of a path that names a record, or says detail for all.
func RecordOr(one, all string) web.Access {
	return web.Access{Policies: []string{one}, List: []string{all}}
}
