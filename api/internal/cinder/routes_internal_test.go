package cinder

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/api/internal/web"
)

func TestAResourceAddsActionsToTheCollectionOfAnother(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct{ of, name, want string }{
		{"volumes", "os-new", "<nil>"},
		{"volumes", "os-extend", "action os-extend of volumes is declared twice"},
		{"volume", "os-new", "action os-new needs a route /v3/volume/:id/action"},
	} {
		routes, err := table(append(resources(), kit.Resource{Actions: []kit.Action{{Of: tt.of, Name: tt.name, Policy: "new"}}}))
		bound := slices.ContainsFunc(routes, func(rt kit.Route) bool { return slices.Contains(rt.Access.InBody[tt.name], "new") })
		if fmt.Sprint(err) != tt.want || bound != (err == nil) {
			t.Errorf("%s of %s: got %v, bound: %t; want %s", tt.name, tt.of, err, bound, tt.want)
		}
	}
}

func TestTwoResourcesCannotNameASchemaAlike(t *testing.T) {
	t.Parallel()
	_, err := web.CompileSchemas(formats(), append(Schemas(), fstest.MapFS{"group_create.json": {Data: []byte("{}")}})...)
	if err == nil || !strings.Contains(err.Error(), "group_create.json") {
		t.Errorf("got %v, want an error that names the file", err)
	}
}
