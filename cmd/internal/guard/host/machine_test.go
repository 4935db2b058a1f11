package host_test

import (
	"context"
	"errors"
	"reflect"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/cmd/internal/guard/host"
	"github.com/lockstep-storage/lockstep/cmd/internal/guard/lease"
)

var errBroken = errors.New("broken")

type memoryStore map[string]any

func (s memoryStore) Load(name string, into any) error {
	if record, ok := s[name]; ok {
		reflect.ValueOf(into).Elem().Set(reflect.ValueOf(record))
	}
	return nil
}

func (s memoryStore) Save(name string, record any) error {
	s[name] = record
	return nil
}

// machine simulates a compute host with its hypervisor and its watchdog.
type machine struct {
	host.Machine

	guard  *host.Guard // nil while no process runs
	uptime time.Duration

	resetAt    time.Duration // 0: the watchdog is not armed
	deviceOpen bool
	stallsFeed bool // the process stalls between its next decision to feed and the feed
	feedOwed   bool

	noWatchdog, noHook, libvirtDown, pauseHangs bool

	mu                      sync.Mutex
	guests                  []host.Guest
	pauses, resets, retired int
}

func newMachine() *machine {
	m := &machine{}
	m.Machine = host.Machine{
		Clock: func() time.Duration { return m.uptime }, Hypervisor: m, Watchdog: m,
		Durable: memoryStore{}, Volatile: memoryStore{}, Logger: hclog.NewNullLogger(),
	}
	m.startGuard()
	return m
}

func (m *machine) startGuard() {
	m.guard, _ = host.New(m.Machine) // a memoryStore does not fail
}

// killGuard feeds the watchdog once more, as Linux does.
func (m *machine) killGuard() {
	if m.deviceOpen {
		m.resetAt = m.uptime + lease.WatchdogTimeout
	}
	m.guard = nil
	m.deviceOpen = false
	m.feedOwed = false
}

func (m *machine) reboot() {
	m.killGuard()
	m.uptime = 0
	m.resetAt = 0
	m.guests = nil
	m.Volatile = memoryStore{}
}

func (m *machine) advance(d time.Duration) {
	m.uptime += d
	if m.resetAt != 0 && m.uptime >= m.resetAt {
		m.resets++
		m.reboot()
	}
}

func (m *machine) startGuest(id string, volumes ...string) error {
	guest := host.Guest{ID: id, Volumes: volumes}
	err := m.Admit(guest)
	if err == nil && m.guest(id) == nil {
		m.guests = append(m.guests, guest)
	}
	return err
}

func (m *machine) guest(id string) *host.Guest {
	if i := slices.IndexFunc(m.guests, func(v host.Guest) bool { return v.ID == id }); i >= 0 {
		return &m.guests[i]
	}
	return nil
}

func (m *machine) writes(id string) bool {
	v := m.guest(id)
	return v != nil && (!v.Paused || v.Busy)
}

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

func (m *machine) CheckHook() error {
	if m.noHook {
		return errBroken
	}
	return nil
}

func (m *machine) Retire(context.Context) error { return m.call(func() { m.retired++ }) }

func (m *machine) Guests(context.Context) (guests []host.Guest, err error) {
	err = m.call(func() { guests = slices.Clone(m.guests) })
	return guests, err
}

func (m *machine) Pause(_ context.Context, id string) error {
	err := m.call(func() {
		m.pauses++
		m.guest(id).Paused = true
		m.guest(id).Busy = m.pauseHangs
	})
	if m.pauseHangs {
		return errBroken
	}
	return err
}

func (m *machine) Resume(_ context.Context, id string) error {
	return m.call(func() {
		m.guest(id).Paused = false
		m.guest(id).Busy = false
	})
}

func (m *machine) Destroy(_ context.Context, id string) error {
	return m.call(func() { m.guests = slices.DeleteFunc(m.guests, func(v host.Guest) bool { return v.ID == id }) })
}

func (m *machine) call(effect func()) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.libvirtDown {
		return errBroken
	}
	effect()
	return nil
}
