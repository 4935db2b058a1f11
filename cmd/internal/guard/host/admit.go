package host

import (
	"errors"

	"github.com/lockstep-storage/lockstep/cmd/internal/guard/lease"
)

// ProbeID is the UUID of the guest with which a guard tests that libvirt calls its hook.
const ProbeID = "6c6f636b-7374-4570-8067-756172640001"

// Admit returns why a guest must not start. It uses only the guard's records, so it works while the
// guard is down, and cannot deadlock libvirt.
func (m Machine) Admit(guest Guest) error {
	// Note the start before reading the permit, which [Guard.Stop] withdraws before it reads the note.
	if guest.ID != ProbeID {
		_ = m.Volatile.Save(admittedFile, m.Clock()) // a full disk must not keep guests from starting
	}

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
	guarded := hasGuardedVolume(guest.ID, guest.Volumes, stored.Order)
	switch {
	case guest.ID == ProbeID:
		return m.answerProbe(stored)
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

// answerProbe shows the guard that the hook runs, and that it sees both of the guard's directories.
func (m Machine) answerProbe(stored commitment) error {
	if err := m.Volatile.Save(probeFile, probeAnswer{Version: stored.Order.Version, KnowsDisks: true}); err != nil {
		return err
	}
	return errors.New("the guard has tested this hook with a guest that never starts: no action is needed")
}

// SetOverride turns the local override on or off. It lets guests run without a lease until the next reboot.
func (m Machine) SetOverride(on bool) error { return m.Volatile.Save(overrideFile, on) }
