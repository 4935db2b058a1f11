package host_test

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"time"

	"github.com/hashicorp/go-hclog"
	"golang.org/x/sys/unix"

	"github.com/lockstep-storage/lockstep/cmd/internal/guard/host"
	"github.com/lockstep-storage/lockstep/cmd/internal/guard/lease"
	"github.com/lockstep-storage/lockstep/cmd/internal/guard/qemu"
)

var errBroken = errors.New("broken")

type memoryStore struct {
	records map[string][]byte
	full    bool
}

func newMemoryStore() *memoryStore { return &memoryStore{records: map[string][]byte{}} }

func (s *memoryStore) Load(name string, into any) error {
	if record, ok := s.records[name]; ok {
		return json.Unmarshal(record, into)
	}
	return nil
}

func (s *memoryStore) Save(name string, record any) (err error) {
	if s.full {
		return unix.ENOSPC
	}
	s.records[name], err = json.Marshal(record)
	return err
}

// vm simulates a guest: its QEMU process, and libvirt's view of it.
type vm struct {
	id                    string
	process               uint64
	startVolumes, volumes []string

	paused, pauseOwed bool
	lost              bool // libvirt shows it as shut off
	sleeping          bool // libvirt cannot pause it
	migrating         bool // libvirt ends its pause with the migration
	monitorHangs      bool // a pause times out, and takes effect later
	writeHangs        bool // a thread is in the kernel, where only SIGKILL ends it
	unkillable        bool // the kernel hangs

	stopsAt, endsAt time.Duration // when a signal takes effect, or 0
}

// machine simulates a compute host with its processes, its hypervisor and its watchdog.
type machine struct {
	host.Machine

	guard  *host.Guard // nil while no process runs
	uptime time.Duration

	waited    time.Duration // for libvirt, in the current round
	busyUntil time.Duration // the end of the last round

	resetAt    time.Duration // 0: the watchdog is not armed
	deviceOpen bool
	stallsFeed bool // the process stalls between its next decision to feed and the feed
	feedOwed   bool

	hookIsOld                        bool // it answers the probe, but knows no disks of Nova
	noWatchdog, noHook, hookUncalled bool
	libvirtDown, libvirtHangs        bool
	scanFails, processesHidden       bool
	retireFailures, startFailures    int

	guests      []*vm
	starting    []string // guests that the hook has admitted, and that have no process yet
	lastProcess uint64

	stops, kills, resets int
	computeStarts        int
	retiredWith          []int // how many guests had not been killed at each successful on_fence
}

func newMachine() *machine {
	m := &machine{}
	m.Machine = host.Machine{
		Clock: m.clock, Processes: m, Hypervisor: m, Watchdog: m,
		Durable: newMemoryStore(), Volatile: newMemoryStore(), Logger: hclog.NewNullLogger(),
	}
	m.startGuard()
	return m
}

func (m *machine) clock() time.Duration { return m.uptime + m.waited }

func (m *machine) startGuard() {
	m.guard, _ = host.New(m.Machine) // a memoryStore does not fail
	m.busyUntil = 0
}

// reconcile runs a round, unless the last one still waits for libvirt. The tests look at the effects of errors.
func (m *machine) reconcile(ctx context.Context) {
	if m.uptime < m.busyUntil {
		return
	}
	_ = m.guard.Reconcile(ctx)
	m.busyUntil = m.clock()
	m.waited = 0
}

// killGuard feeds the watchdog once more, as Linux does.
func (m *machine) killGuard() {
	if m.deviceOpen {
		m.resetAt = m.uptime + lease.WatchdogTimeout
	}
	m.guard = nil
	m.deviceOpen = false
	m.feedOwed = false
	m.waited = 0
}

func (m *machine) reboot() {
	m.killGuard()
	m.uptime = 0
	m.resetAt = 0
	m.guests = nil
	m.Volatile = newMemoryStore()
}

func (m *machine) advance(d time.Duration) {
	m.uptime += d
	m.guests = slices.DeleteFunc(m.guests, func(v *vm) bool { return m.hasPassed(v.endsAt) && !v.unkillable })
	for _, v := range m.guests {
		if v.pauseOwed && !v.monitorHangs && v.stopsAt == 0 {
			v.paused = true
			v.pauseOwed = false
		}
	}
	if m.resetAt != 0 && m.uptime >= m.resetAt {
		m.resets++
		m.reboot()
	}
}

func (m *machine) hasPassed(at time.Duration) bool { return at != 0 && m.uptime > at }

func (m *machine) startGuest(id string, volumes ...string) error {
	if err := m.Admit(host.Guest{ID: id, Volumes: volumes}); err != nil {
		return err
	}
	if m.guest(id) == nil {
		m.addProcess(id, volumes...)
	}
	return nil
}

func (m *machine) addProcess(id string, volumes ...string) *vm {
	m.lastProcess++
	v := &vm{id: id, process: m.lastProcess, startVolumes: volumes, volumes: volumes}
	m.guests = append(m.guests, v)
	return v
}

func (m *machine) guest(id string) *vm {
	if i := slices.IndexFunc(m.guests, func(v *vm) bool { return v.id == id }); i >= 0 {
		return m.guests[i]
	}
	return nil
}

func (m *machine) isStopped(v *vm) bool {
	return m.hasPassed(v.stopsAt) && !v.writeHangs && !v.unkillable
}

// writes includes a write that hangs, because it may still reach the storage.
func (m *machine) writes(id string) bool {
	return slices.ContainsFunc(m.guests, func(v *vm) bool {
		executes := !m.isStopped(v) && !v.paused && !v.sleeping
		return v.id == id && (executes || v.writeHangs || v.unkillable)
	})
}

// The methods of host.Watchdog follow.

func (m *machine) Feed() error {
	if m.noWatchdog {
		return errBroken
	}
	m.feedOwed = m.stallsFeed && m.deviceOpen
	m.stallsFeed = false
	if !m.feedOwed {
		m.deviceOpen = true
		m.resetAt = m.uptime + lease.WatchdogTimeout
	}
	return nil
}

func (m *machine) Disarm() error {
	m.deviceOpen = false
	m.resetAt = 0
	return nil
}

// The methods of host.Processes follow.

func (m *machine) Scan() (all []qemu.Process, err error) {
	if m.scanFails {
		return nil, errBroken
	}
	for _, v := range m.guests {
		if !m.processesHidden {
			all = append(all, qemu.Process{ID: v.process, Guest: v.id, Volumes: v.startVolumes, Stopped: m.isStopped(v)})
		}
	}
	return all, nil
}

func (m *machine) Signal(p qemu.Process, signal unix.Signal) error {
	for _, v := range m.guests {
		switch {
		case v.process != p.ID:
		case signal == unix.SIGSTOP && v.stopsAt == 0:
			m.stops++
			v.stopsAt = m.clock()
		case signal == unix.SIGCONT:
			v.stopsAt = 0
		case signal == unix.SIGKILL && v.endsAt == 0:
			m.kills++
			v.endsAt = m.clock()
		}
	}
	return nil
}

// The methods of host.Hypervisor follow.

func (m *machine) CheckHook() error {
	if m.noHook {
		return errBroken
	}
	return nil
}

func (m *machine) connect(ctx context.Context) error {
	switch {
	case m.libvirtDown:
		return errBroken
	case m.libvirtHangs:
		return m.hang(ctx)
	}
	return nil
}

// hang spends the whole timeout of a call, in simulated time.
func (m *machine) hang(ctx context.Context) error {
	deadline, _ := ctx.Deadline()
	m.waited += max(0, time.Until(deadline).Round(time.Second/2))
	return context.DeadlineExceeded
}

func (m *machine) StartProbe(ctx context.Context) error {
	if err := m.connect(ctx); err != nil {
		return err
	}
	if !m.hookUncalled && m.Admit(host.Guest{ID: host.ProbeID}) == nil {
		return errors.New("the hook has admitted the probe")
	}
	if m.hookIsOld {
		var version lease.Version
		errLoad := m.Volatile.Load("probe.json", &version)
		return errors.Join(errLoad, m.Volatile.Save("probe.json", version))
	}
	return nil
}

func (m *machine) List(ctx context.Context) ([]string, error) {
	if err := m.connect(ctx); err != nil {
		return nil, err
	}
	ids := slices.Clone(m.starting)
	for _, v := range m.guests {
		if !v.lost {
			ids = append(ids, v.id)
		}
	}
	return ids, nil
}

// forEach acts on those of some guests that libvirt knows.
func (m *machine) forEach(ctx context.Context, ids []string, act func(*vm)) error {
	if err := m.connect(ctx); err != nil {
		return err
	}
	for _, v := range m.guests {
		if !v.lost && slices.Contains(ids, v.id) {
			act(v)
		}
	}
	return nil
}

func (m *machine) Describe(ctx context.Context, ids []string) (guests []host.Guest, err error) {
	err = m.forEach(ctx, ids, func(v *vm) {
		guests = append(guests, host.Guest{
			ID: v.id, Volumes: v.volumes,
			Running: !v.paused && !v.sleeping, Paused: v.paused && !v.migrating, Busy: v.pauseOwed || v.migrating,
		})
	})
	return guests, err
}

func (m *machine) Pause(ctx context.Context, ids []string) error {
	var hangs bool
	err := m.forEach(ctx, ids, func(v *vm) {
		v.pauseOwed = v.monitorHangs || v.writeHangs || v.stopsAt != 0
		v.paused = !v.pauseOwed && !v.sleeping
		hangs = hangs || v.pauseOwed
	})
	if hangs {
		return m.hang(ctx)
	}
	return err
}

func (m *machine) Resume(ctx context.Context, ids []string) error {
	return m.forEach(ctx, ids, func(v *vm) { v.paused = v.paused && (v.monitorHangs || v.stopsAt != 0) })
}

func (m *machine) Retire(context.Context) error {
	if m.retireFailures > 0 {
		m.retireFailures--
		return errBroken
	}
	alive := slices.DeleteFunc(slices.Clone(m.guests), func(v *vm) bool { return v.endsAt != 0 })
	m.retiredWith = append(m.retiredWith, len(alive))
	return nil
}

func (m *machine) Reinstate(context.Context) error {
	if m.startFailures > 0 {
		m.startFailures--
		return errBroken
	}
	m.computeStarts++
	return nil
}
