package v1

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"time"

	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
)

// usualBootTimeout is how long test instances have to pass, unless the request says otherwise.
const usualBootTimeout = 10 * time.Minute

// originals is a Nova client that can describe the instances from which a drill boots test instances (twins).
type originals interface {
	instances.Compute
	// TwinOf returns the name, the flavor, the image properties and the volumes of a server. If Nova keeps the root
	// disk itself, the first disk has no volume.
	TwinOf(ctx context.Context, server string) (fsm.Twin, error)
	// Networks returns the ids of the networks in which a server has a port.
	Networks(ctx context.Context, server string) ([]string, error)
}

// bootOf asks Nova about the instances that a request names, so that a mistake refuses the request instead of failing
// the drill.
func (h *Handlers) bootOf(x *web.Exchange, cmd fsm.RequestDrill, asked *client.DrillBoot) (boot *fsm.Boot, err error) {
	if cmd.Boot, err = bootTerms(asked); err != nil {
		return nil, err
	}
	target, err := x.State.AdmitDrill(cmd)
	if err != nil {
		return nil, fmt.Errorf("drill %s: %w", cmd.Cluster, err)
	}

	nova, ok := h.Compute.(originals)
	if !ok {
		return nil, noNova()
	}
	ctx, cancel := context.WithTimeout(x.Context(), client.DrillBootTime)
	defer cancel()

	c := twinChoice{nova: nova, state: x.State, cmd: cmd}
	c.replicated, _ = x.State.DrillScope(cmd.Cluster, target, fsm.DrillOptions{})
	for _, name := range asked.Servers {
		if err := c.add(ctx, name); err != nil {
			return nil, err
		}
	}
	return cmd.Boot, nil
}

func bootTerms(asked *client.DrillBoot) (*fsm.Boot, error) {
	within, err := spanOf("boot.timeout", asked.Timeout)
	if err != nil {
		return nil, err
	}
	boot := &fsm.Boot{Expect: asked.Expect, Within: cmp.Or(within, usualBootTimeout)}
	switch pattern, err := regexp.Compile(asked.Expect); {
	case err != nil:
		return nil, web.BadRequest("--boot-expect: %v: give a regular expression, such as login:", err)
	case asked.Expect != "" && pattern.MatchString(""):
		return nil, web.BadRequest("--boot-expect %q matches an empty console: give text that the guest prints, such as login:", web.Cut(asked.Expect))
	}
	if asked.Network != "" {
		id, err := uuid.Parse(asked.Network)
		if err != nil {
			return nil, web.BadRequest("--boot-network %q is not an id: take it from: openstack network list", web.Cut(asked.Network))
		}
		boot.Network = id.String()
	}
	return boot, nil
}

// twinChoice adds test instances to a drill request.
type twinChoice struct {
	nova       originals
	state      *fsm.State
	cmd        fsm.RequestDrill
	replicated []string // the volumes that the drill could copy
}

func (c twinChoice) add(ctx context.Context, name string) error {
	id, err := c.find(ctx, name)
	if err != nil || slices.ContainsFunc(c.cmd.Boot.Twins, func(t fsm.Twin) bool { return t.Server == id }) {
		return err
	}

	twin, err := c.nova.TwinOf(ctx, id)
	if err != nil {
		return undescribed(name, err)
	}

	twin.Disks = c.withNovaDisks(id, twin.Disks)
	if len(twin.Disks) == 0 {
		return web.BadRequest("--boot %q has a local root disk that %s does not replicate to that site, or not yet: "+
			"see `lockstep instances protect`, or name an instance that boots from a volume", web.Cut(name), c.cmd.Cluster)
	}
	for i, d := range twin.Disks {
		if !slices.Contains(c.replicated, d.Volume) {
			return web.BadRequest("--boot %q has the volume %s, which %s does not replicate to that site: name an instance whose volumes are all replicated, and in this cluster",
				web.Cut(name), d.Volume, c.cmd.Cluster)
		}
		twin.Disks[i].ID = uuid.NewString()
	}

	c.cmd.Boot.Twins = append(c.cmd.Boot.Twins, twin)
	return c.checkNetwork(ctx, name, id)
}

// withNovaDisks returns the root disk of an instance, then its other replicated local disks, and then its other
// volumes. It returns nil unless the root disk can be copied. It omits the config drive, with which the test instance
// would impersonate the original.
func (c twinChoice) withNovaDisks(server string, volumes []fsm.TwinDisk) []fsm.TwinDisk {
	if len(volumes) == 0 {
		return nil
	}

	root := volumes[0]
	var others []fsm.TwinDisk
	records := c.state.DisksOf(server)
	slices.SortFunc(records, func(a, b fsm.Volume) int { return cmp.Compare(a.Name, b.Name) })
	for _, v := range records {
		switch {
		case !slices.Contains(c.replicated, v.ID), isConfigDrive(&v):
		case isRootDisk(&v):
			root.Volume = cmp.Or(root.Volume, v.ID)
		default:
			others = append(others, fsm.TwinDisk{Volume: v.ID})
		}
	}

	if root.Volume == "" {
		return nil
	}
	return slices.Concat([]fsm.TwinDisk{root}, others, volumes[1:])
}

// find returns the id of a server. An id wins, because any tenant can choose any name.
func (c twinChoice) find(ctx context.Context, name string) (string, error) {
	if id, err := uuid.Parse(name); err == nil {
		s, err := c.nova.Server(ctx, id.String())
		if err != nil {
			return "", undescribed(name, err)
		}
		if s.State != instances.Deleted {
			return s.ID, nil
		}
	}

	named, err := instances.ServersNamed(ctx, c.nova, name)
	if err != nil {
		return "", undescribed(name, err)
	}
	if len(named) != 1 {
		return "", web.BadRequest("--boot %q matches %d instances: take the id from: lockstep instances list %s", web.Cut(name), len(named), c.cmd.Cluster)
	}
	return named[0].ID, nil
}

func (c twinChoice) checkNetwork(ctx context.Context, name, id string) error {
	if c.cmd.Boot.Network == "" {
		return nil
	}
	used, err := c.nova.Networks(ctx, id)
	if err != nil {
		return undescribed(name, err)
	}
	if slices.Contains(used, c.cmd.Boot.Network) { //mutant:twin-beside-its-original
		return web.BadRequest("--boot-network %s is a network of instance %q, which the test instance would impersonate: name an isolated network, or none",
			c.cmd.Boot.Network, web.Cut(name))
	}
	return nil
}

func undescribed(name string, err error) error {
	return &web.Fault{
		Status: http.StatusServiceUnavailable, Code: client.CodeNova,
		Message: fmt.Sprintf("Nova did not describe instance %q (%s): check Nova and openstack.nova; in a large cloud, give its id", web.Cut(name), web.Cut(err.Error())),
	}
}
