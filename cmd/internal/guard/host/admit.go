package host

import (
	"errors"

	"github.com/lockstep-storage/lockstep/cmd/internal/guard/lease"
)

// Admit returns why a guest must not start. It reads only the guard's records, so it works while the
// guard is down, and cannot deadlock libvirt.
func (m Machine) Admit(guest Guest) error {
	var (
		stored     commitment
		allowed    permit
		overridden bool
	)
	err := errors.Join(
		m.Durable.Load(commitmentFile, &stored),
		m.Volatile.Load(permitFile, &allowed),
		m.Volatile.Load(overrideFile, &overridden),
	)
	guarded := guest.isGuarded(stored.Order)
	switch {
	case guarded && stored.Order.Mode == lease.Fenced:
		return errors.New("this host is fenced: run 'lockstep guard readmit' for it once its instances are recovered")
	case overridden:
		return nil
	case err != nil:
		return err
	case !stored.Enforcing:
		return nil
	case !allowed.Armed: //mutant:guest-starts-without-a-watchdog
		// This holds for any guest, because it may get a replicated volume later.
		return errors.New("the guard of this host has not armed its watchdog: check 'systemctl status lockstep-guard'")
	case guarded && m.Clock() >= allowed.LeaseEnd: //mutant:guest-starts-without-a-lease
		return errors.New("the guard of this host has no lease: " +
			"check 'systemctl status lockstep-guard', and the connection to a majority of the voters")
	}
	return nil
}

// SetOverride turns the local override on or off. It lets guests run without a lease until the next reboot.
func (m Machine) SetOverride(on bool) error { return m.Volatile.Save(overrideFile, on) }
