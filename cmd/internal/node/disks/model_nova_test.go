package disks_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/api/instances/novatest"
)

// This file models what Nova does to its disks, and knows which data each instance must find. All of it
// runs with the cloud's lock held.

const (
	rootDisk, ephemeralDisk, swapDisk = "_disk", "_disk.eph0", "_disk.swap"

	consentKey, disposable, acceptOutdated = "lockstep:local_disk", "disposable", "accept-outdated"

	imageBytes = 128 << 20
)

type instance struct {
	*novatest.Guest

	expected      map[string]data // by name: what Nova and the guest have last left on the disks
	mayLoseWrites bool            // a forced failover has happened since its last write
	glance        content         // its image, whose metadata a clone inherits
	hasShelveData bool
	failingStarts int
	usedConsent   string // with which a failed evacuation has taken other disks, until the next launch
}

func siteOf(host string) string {
	if strings.HasPrefix(host, "a") {
		return siteA
	}
	return siteB
}

func (in *instance) diskNames() []string {
	names := []string{in.ID + rootDisk}
	if in.Flavor.EphemeralGB > 0 {
		names = append(names, in.ID+ephemeralDisk)
	}
	if in.Flavor.SwapMB > 0 {
		names = append(names, in.ID+swapDisk)
	}
	return names
}

// flawOf returns what is wrong with an image as a disk of the instance, or "".
func (in *instance) flawOf(name string, i *image) string {
	want, isKnown := in.expected[name]
	switch {
	case i == nil || i.incomplete || !isKnown:
		return "missing"
	case i.version != want.version, i.damaged, i.lastWrite != want.lastWrite && !in.mayLoseWrites:
		return "outdated"
	}
	return ""
}

// flawAt returns why the instance must not run at a site with a consent, or "".
func (c *cloud) flawAt(in *instance, site, consent string) string {
	for _, name := range in.diskNames() {
		i := c.at[site][name]
		flaw := in.flawOf(name, i)
		switch {
		case i != nil && !i.isWritable():
			return name + " is read-only"
		case flaw == "", consent == disposable:
		case consent == acceptOutdated && (i != nil || name == in.ID+swapDisk):
		default:
			return name + " is " + flaw
		}
	}
	return ""
}

func (c *cloud) isIntact(in *instance) bool {
	return in.Host != "" && c.flawAt(in, siteOf(in.Host), "") == ""
}

// checkNothingIsLost requires that one of the sites has each disk with data.
func (c *cloud) checkNothingIsLost(in *instance) {
	for name := range in.expected {
		isLost := in.flawOf(name, c.at[siteA][name]) != "" && in.flawOf(name, c.at[siteB][name]) != ""
		if isLost && name != in.ID+swapDisk && in.Metadata[consentKey] != disposable {
			c.failf("%s is lost", name)
		}
	}
}

// createDisks creates the named disks unless an image has the name, and reports whether it has created one.
func (c *cloud) createDisks(in *instance, site string, names ...string) (created bool) {
	for _, name := range names {
		if c.at[site][name] != nil {
			continue
		}
		i := &image{}
		if name == in.ID+rootDisk {
			i.content = in.glance
			i.sharedBytes = imageBytes
		}
		if name != in.ID+rootDisk || !in.hasShelveData {
			i.data = data{version: c.nextNumber()}
		}
		c.at[site][name] = i
		created = true
	}
	return created
}

// deleteDisks reports whether it has succeeded. Ceph refuses to delete a replica.
func (c *cloud) deleteDisks(in *instance, site string) bool {
	names := c.at[site].namesOf(in.ID)
	if slices.ContainsFunc(names, func(name string) bool { return !c.at[site][name].isWritable() }) {
		return false
	}
	for _, name := range names {
		c.moveToTrash(c.at[site], name)
	}
	return true
}

// launch makes the disks at a site those of the instance.
func (c *cloud) launch(in *instance, site string) {
	c.createDisks(in, site, in.diskNames()...)
	in.expected = map[string]data{}
	for _, name := range in.diskNames() {
		in.expected[name] = c.at[site][name].data
		c.at[site][name].damaged = false
	}
	in.hasShelveData = false
	in.usedConsent = ""
	in.LaunchedAt = fmt.Sprint(c.nextNumber())
}

func (c *cloud) write(in *instance) {
	if !in.PoweredOn || in.Task != "" || !c.isIntact(in) || c.lostSite == siteOf(in.Host) {
		return
	}
	for _, name := range in.diskNames() {
		i := c.at[siteOf(in.Host)][name]
		i.lastWrite = c.nextNumber()
		in.expected[name] = i.data
	}
	in.mayLoseWrites = siteOf(in.Host) != c.activeSite()
}

// hypervisor does a host's part of Lockstep's actions, and judges each start.
func (c *cloud) hypervisor(g *novatest.Guest, action instances.Action, host string) error {
	in := c.instances[g.ID]
	site := siteOf(host)
	c.notef("%s: %s on %s", in.ID, action, host)
	switch action {
	case instances.Shelve:
		c.upload(in, site)
	case instances.Offload:
		c.offload(in, site)
	case instances.Unshelve:
		if names := c.at[site].namesOf(in.ID); len(names) > 0 {
			c.failf("%s is unshelved on the old disks %s", in.ID, names)
		}
		c.launch(in, site)
	case instances.Confirm:
		return c.confirm(in, site)
	case instances.Start, instances.Evacuate, instances.Migrate:
		if flaw := c.flawAt(in, site, in.Metadata[consentKey]); flaw != "" {
			c.failf("%s on %s, although %s", action, host, flaw)
		}
		if action != instances.Start {
			return c.arrive(in, site, action)
		}
	case instances.Stop, instances.Reset, instances.Delete, instances.Attach, instances.Detach:
	}
	return nil
}

func (c *cloud) arrive(in *instance, site string, action instances.Action) error {
	outcome := string(action)
	if c.flawAt(in, site, "") != "" {
		in.usedConsent = in.Metadata[consentKey]
		outcome += " with " + in.Metadata[consentKey]
	}
	created := c.createDisks(in, site, in.diskNames()...)
	if action == instances.Evacuate && in.failingStarts > 0 {
		in.failingStarts--
		c.count("failed start")
		if created {
			c.deleteDisks(in, site)
		}
		return errors.New("the guest does not start")
	}
	if root := c.at[site][in.ID+rootDisk]; action == instances.Migrate {
		if root.resizeSnapshot != nil && site != siteOf(in.Host) {
			c.failf("%s is migrated with the snapshot of an earlier resize", in.ID)
		}
		root.resizeSnapshot = new(root.data)
	}
	c.count(outcome)
	c.launch(in, site)
	return nil
}

// confirm runs on the host that the instance has left.
func (c *cloud) confirm(in *instance, site string) error {
	root := c.at[site][in.ID+rootDisk]
	if root == nil || root.resizeSnapshot == nil {
		return nil
	}
	if !root.isWritable() {
		c.failf("the migration of %s is confirmed while its replica has nova-resize", in.ID)
		return errors.New("read-only image")
	}
	root.resizeSnapshot = nil
	return nil
}

func (c *cloud) upload(in *instance, site string) {
	if flaw := in.flawOf(in.ID+rootDisk, c.at[site][in.ID+rootDisk]); flaw != "" {
		c.failf("%s is shelved, although its disk is %s", in.ID, flaw)
		return
	}
	if !c.at[site][in.ID+rootDisk].isWritable() {
		c.failf("%s is shelved on a read-only disk", in.ID)
	}
	root := c.at[site][in.ID+rootDisk]
	in.glance = content{data: root.data, label: root.label, rollbackID: root.rollbackID}
	in.hasShelveData = true
}

func (c *cloud) offload(in *instance, site string) {
	c.deleteDisks(in, site)
	in.expected = nil
}

// The requests of tenants follow. Each does nothing unless Nova would accept it.

func (in *instance) is(states ...string) bool { return slices.Contains(states, in.State) }

func (in *instance) become(state string) {
	in.State = state
	in.PoweredOn = in.is(instances.Active, instances.Resized, instances.Rescued)
}

// request begins a request whose steps fail unless the instance has its writable disks.
func (c *cloud) request(in *instance, name, task string, from []string, do func(site string)) {
	step := func() {
		if !c.isIntact(in) {
			in.become(instances.Broken)
			return
		}
		c.count(task)
		do(siteOf(in.Host))
	}
	if in.is(from...) && in.Request(name, task, step) {
		c.notef("%s: %s", in.ID, task)
	}
}

func settled() []string { return []string{instances.Active, instances.Stopped} }

// spawnSteps create the root disk, and then the others.
func (c *cloud) spawnSteps(in *instance, event string) []func() {
	return []func(){
		func() {
			// If the host is lost after this step, the root disk is all that the instance has.
			root := in.ID + rootDisk
			if c.createDisks(in, siteOf(in.Host), root) {
				in.expected = map[string]data{root: c.at[siteOf(in.Host)][root].data}
			}
		},
		func() {
			c.launch(in, siteOf(in.Host))
			in.become(instances.Active)
			c.count(event)
		},
	}
}

func (c *cloud) rebuild(in *instance) {
	destroy := func() {
		in.become(instances.Stopped)
		in.hasShelveData = false
		if root := c.at[siteOf(in.Host)][in.ID+rootDisk]; root != nil {
			in.glance.label = root.label // the image may be a snapshot of the instance
		}
		if !c.deleteDisks(in, siteOf(in.Host)) {
			in.become(instances.Broken)
			return
		}
		in.expected = nil
	}
	if !in.is(instances.Active, instances.Stopped, instances.Broken) || in.Host == "" || in.Task != "" {
		return
	}
	if in.is(instances.Broken) {
		in.become(instances.Stopped)
	}
	if in.Request("rebuild", "rebuilding", append([]func(){destroy}, c.spawnSteps(in, "rebuild")...)...) {
		c.notef("%s: rebuild", in.ID)
	}
}

// resize grows the root disk, and adds swap.
func (c *cloud) resize(in *instance) {
	c.request(in, "resize", "resize_finish", settled(), func(site string) {
		root := c.at[site][in.ID+rootDisk]
		root.resizeSnapshot = new(root.data)
		root.version = c.nextNumber()
		in.Flavor.SwapMB = 1
		c.launch(in, site)
		in.become(instances.Resized)
	})
}

// failResize is a resize for which the scheduler finds no host.
func (c *cloud) failResize(in *instance) {
	c.request(in, "resize", "resize_prep", settled(), func(string) {})
}

func (c *cloud) confirmResize(in *instance) {
	c.request(in, "confirmResize", "resize_confirming", []string{instances.Resized}, func(site string) {
		c.at[site][in.ID+rootDisk].resizeSnapshot = nil
		in.become(instances.Active)
	})
}

func (c *cloud) revertResize(in *instance) {
	c.request(in, "revertResize", "resize_reverting", []string{instances.Resized}, func(site string) {
		if root := c.at[site][in.ID+rootDisk]; root.resizeSnapshot != nil {
			root.data = *root.resizeSnapshot
			root.resizeSnapshot = nil
			root.rollbacks++
		}
		c.launch(in, site)
		in.become(instances.Active)
	})
}

// toggleRescue changes no disk that the driver lists.
func (c *cloud) toggleRescue(in *instance) {
	c.request(in, "unrescue", "unrescuing", []string{instances.Rescued}, func(string) { in.become(instances.Active) })
	c.request(in, "rescue", "rescuing", settled(), func(string) { in.become(instances.Rescued) })
}

func (c *cloud) togglePower(in *instance) {
	c.request(in, "stop", "powering-off", []string{instances.Active}, func(string) { in.become(instances.Stopped) })
	c.request(in, "reboot", "rebooting_hard", []string{instances.Stopped, instances.Broken}, func(string) { in.become(instances.Active) })
}

func (c *cloud) migrateLive(in *instance) {
	c.request(in, "live-migration", "migrating", []string{instances.Active}, func(string) {
		in.Host = strings.NewReplacer("1", "2", "2", "1").Replace(in.Host)
	})
}

func (c *cloud) shelve(in *instance) {
	if len(in.Volumes) > 0 { // the model of tenants changes no attachment
		return
	}
	c.request(in, "shelve", "shelving", settled(), func(site string) {
		c.upload(in, site)
		c.offload(in, site)
		in.become(instances.Offloaded)
		in.Host = ""
	})
}

// unshelve uses whatever images the active site has. A tenant can unshelve before the tracker has set them aside.
func (c *cloud) unshelve(in *instance) {
	choose := func() { in.Host = hostsAt(c.activeSite())[0] }
	hasOldDisks := len(c.at[c.activeSite()].namesOf(in.ID)) > 0
	if !in.is(instances.Offloaded) || len(in.Volumes) > 0 || hasOldDisks || in.Task != "" {
		return
	}
	if in.Request("unshelve", "unshelving", c.spawnSteps(in, "unshelve")...) {
		choose()
		c.notef("%s: unshelve", in.ID)
	}
}

// delete leaves the disks if the host is down, or if they are read-only.
func (c *cloud) delete(in *instance) {
	if in.Task != "" || len(in.Volumes) > 0 || in.is(instances.Deleted) {
		return
	}
	if in.Host != "" && siteOf(in.Host) != c.lostSite {
		c.deleteDisks(in, siteOf(in.Host))
	}
	c.notef("%s: delete", in.ID)
	c.count("delete")
	in.expected = nil
	in.become(instances.Deleted)
}
