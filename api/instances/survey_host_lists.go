package instances

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
)

// A plan that cannot use the inventory lists the servers of single hosts. If the query of the host's cell fails,
// such a list is empty. So an empty list is repeated, and what the inventory remembers is read by id.

// readHosts adds the servers of some hosts. While Nova waits for a cell, each list would take [CellWait].
func (v *Survey) readHosts(ctx context.Context, hosts []string) error {
	lister, ok := v.nova.(HostLister)
	if !ok || v.hosts.slow {
		return nil
	}

	empty, err := v.listHosts(ctx, lister, hosts)
	if err == nil && len(empty) > 0 {
		_, err = v.listHosts(ctx, lister, empty)
	}
	if errors.Is(err, ErrCellDown) {
		v.hosts.slow = true
		err = nil
	} else if err == nil && len(empty) > 0 { // a cell may have failed since the hosts were read
		err = v.hosts.refresh(ctx, v.nova)
	}
	v.noteIncomplete(nil)
	return err
}

// listHosts adds the servers of some hosts, and returns the hosts whose lists are empty.
func (v *Survey) listHosts(ctx context.Context, lister HostLister, hosts []string) (empty []string, first error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var mu sync.Mutex
	inv := InventoryOf(v.nova)
	forEachParallel(hosts, func(host string) {
		asked := inv.takeTicket()
		listed, err := lister.ServersOn(ctx, host)
		inv.storeAll(listed, asked)

		mu.Lock()
		defer mu.Unlock()
		for i := range listed {
			stored, _ := inv.entry(listed[i].ID)
			listed[i].isUnmapped = stored.server.isUnmapped
			v.servers[listed[i].ID] = &listed[i]
		}
		if len(listed) == 0 {
			empty = append(empty, host)
		}
		if err != nil && first == nil {
			first = fmt.Errorf("list the servers of host %s: %w", host, err)
			cancel()
		}
	})
	return empty, first
}

// addRemembered adds the servers that the inventory has on some hosts, and their lists have lacked.
func (v *Survey) addRemembered(ctx context.Context, hosts hostSet) {
	remembered := slices.DeleteFunc(RememberedServers(v.nova), func(s Server) bool { return !hosts[s.Host] || v.servers[s.ID] != nil })
	var missing []*Server
	for i := range remembered {
		s := new(remembered[i].unanswered())
		v.servers[s.ID] = s
		if !v.hosts.byName[s.Host].CellDown { // the request would only wait for that cell
			missing = append(missing, s)
		}
	}
	forEachParallel(missing, func(s *Server) {
		if got, err := readServer(ctx, v.nova, s.ID); err == nil {
			*s = got
		}
	})
}

// noteUnlistedHosts finds the lost hosts whose servers neither Nova nor the inventory can name.
func (p *planner) noteUnlistedHosts() {
	p.unlisted = nil
	if !InventoryOf(p.nova).Status().Partial {
		return
	}
	for _, name := range p.lostHostSet.sorted() {
		if p.hosts.slow || p.hosts.byName[name].CellDown {
			p.unlisted = append(p.unlisted, name)
		}
	}
}

// checkAllListed returns an error if a run may have omitted a server of a lost host.
func (v *Survey) checkAllListed() error {
	if len(v.unlisted) == 0 {
		return nil
	}
	return fmt.Errorf("compute host %s may have had further instances, which Nova cannot list while a cell is down: "+
		"repair the database of that cell and retry, or skip the step", v.unlisted[0])
}
