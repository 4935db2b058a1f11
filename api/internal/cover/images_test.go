package cover_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/api/instances/novatest"
	"github.com/lockstep-storage/lockstep/api/internal/cover"
)

// novaWithGlance has one shelved server, which boots from an image.
type novaWithGlance struct {
	*novatest.Nova

	inventory instances.ImageInventory
	err       error
}

func (n novaWithGlance) ImageInventory(context.Context) (instances.ImageInventory, error) {
	return n.inventory, n.err
}

func (novaWithGlance) NovaDisks() instances.NovaDisks { return instances.DisksInSitePool }

func (n novaWithGlance) Servers(ctx context.Context, since time.Time) ([]instances.Server, time.Time, error) {
	return []instances.Server{{ID: "s", State: instances.Offloaded, Image: "base", LocalDisk: true}}, since, ctx.Err()
}

func TestAShelvedInstanceIsProtectedOnceEachSiteHasItsImage(t *testing.T) {
	t.Parallel()
	both := []string{"a", "b"}
	inventory := func(stores []string, storesOfImages ...[]string) instances.ImageInventory {
		found := instances.ImageInventory{Stores: stores}
		for _, has := range storesOfImages {
			found.Images = append(found.Images, instances.StoredImage{ID: "i", ShelvedServer: "s", Stores: has})
		}
		return found
	}

	for name, c := range map[string]struct {
		glance novaWithGlance
		want   string
	}{
		"copied":           {novaWithGlance{inventory: inventory(both, both)}, "protected"},
		"one safe store":   {novaWithGlance{inventory: inventory([]string{"swift"}, nil)}, "protected"},
		"not copied":       {novaWithGlance{inventory: inventory(both, both[:1])}, "unprotected image_not_copied"},
		"a copied decoy":   {novaWithGlance{inventory: inventory(both, both, both[:1])}, "unprotected image_not_copied"},
		"no image":         {novaWithGlance{inventory: inventory(both)}, "unknown image_unchecked"},
		"no stores":        {novaWithGlance{}, "unknown image_unchecked"},
		"Glance is silent": {novaWithGlance{err: errors.New("timeout")}, "unknown image_unchecked"},
	} {
		census := halfProtected(t, 0)
		census.Query.All = true
		c.glance.Nova = novatest.New(nil, "host")
		s := census.Take(t.Context(), cover.Cloud{Nova: c.glance}).Servers[0]
		got := s.Verdict
		for _, cause := range s.Causes {
			got += " " + cause.Code
		}
		if got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

func TestProtectionNamesTheOtherImagesThatASiteLacks(t *testing.T) {
	t.Parallel()
	glance := novaWithGlance{Nova: novatest.New(nil, "host"), inventory: instances.ImageInventory{
		Stores: []string{"a", "b"},
		Images: []instances.StoredImage{
			{ID: "1", Name: "golden", Stores: []string{"a"}},
			{ID: "2", Name: "copied", Stores: []string{"a", "b"}},
			{ID: "3", Name: "web", Stores: []string{"http"}},
			{ID: "4", Name: "s-shelved", Stores: []string{"a"}, ShelvedServer: "s"},
		},
	}}
	got := fmt.Sprint(halfProtected(t, 0).Take(t.Context(), cover.Cloud{Nova: glance}).Warnings)
	if !strings.Contains(got, `store b lacks 1 image`) || !strings.Contains(got, `: 1 ("golden");`) || strings.Contains(got, "store a") {
		t.Errorf("the warnings are %s", got)
	}
}
