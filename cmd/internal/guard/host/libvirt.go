package host

import (
	"cmp"
	"context"
	"encoding/xml"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"

	"golang.org/x/sys/unix"

	"github.com/lockstep-storage/lockstep/cmd/internal/guard/lease"
	"github.com/lockstep-storage/lockstep/cmd/internal/guard/qemu"
)

const (
	// connections stays below the 20 workers that libvirt has by default.
	connections  = 8
	maxDomainXML = 16 << 20

	// probeDisk is missing, so that the probe fails before QEMU starts even if libvirt calls no hook.
	probeDisk   = "/nonexistent/lockstep-guard-probe"
	probeDomain = `<domain type="qemu">
  <name>lockstep-guard-probe</name><uuid>` + ProbeID + `</uuid>
  <memory unit="MiB">16</memory><os><type>hvm</type></os>
  <devices>
    <disk type="file"><driver type="raw"/><source file="` + probeDisk + `"/><target dev="vda" bus="virtio"/></disk>
  </devices>
</domain>`
)

// Hypervisor describes and pauses guests. No guarantee depends on its answering. Each call ends with its context.
type Hypervisor interface {
	// CheckHook returns why libvirt cannot execute the hook. It does not call libvirt.
	CheckHook() error
	// StartProbe tries to start the guest [ProbeID]. It returns nil if libvirt has got as far as its hooks.
	StartProbe(ctx context.Context) error
	// List returns the IDs of the active guests, including those that are starting.
	List(ctx context.Context) ([]string, error)
	// Describe returns those of some guests that are active. After an error it still returns the answers so far.
	Describe(ctx context.Context, ids []string) ([]Guest, error)
	// Pause and Resume try every guest, and return the first error.
	Pause(ctx context.Context, ids []string) error
	Resume(ctx context.Context, ids []string) error
	// Retire takes a fenced host out of service, because Nova evacuates no host that sends heartbeats.
	Retire(ctx context.Context) error
	// Reinstate undoes Retire.
	Reinstate(ctx context.Context) error
}

// Guest is a virtual machine, as libvirt describes it. One that sleeps is neither running nor paused.
type Guest struct {
	ID      string
	Volumes []string
	Running bool
	Paused  bool // until somebody resumes it
	Busy    bool // an operation is under way, which may pause or resume it
}

// libvirt controls guests through virsh.
type libvirt struct {
	uri, hook          string
	onFence, onReadmit []string
}

func (l libvirt) CheckHook() error {
	if err := unix.Access(l.hook, unix.X_OK); err != nil {
		return fmt.Errorf("libvirt hook %s: %w: install it, and restart libvirt", l.hook, err)
	}
	return nil
}

// StartProbe looks for paths in the error, because the daemon may translate its words.
func (l libvirt) StartProbe(ctx context.Context) error {
	_, stderr, err := runCommand(ctx, probeDomain, l.virshCommand("create --paused --autodestroy /dev/stdin"))
	if strings.Contains(stderr, probeDisk) || strings.Contains(stderr, "/hooks/qemu") {
		return nil
	}
	return err
}

func (l libvirt) List(ctx context.Context) ([]string, error) {
	list, _, err := runCommand(ctx, "", l.virshCommand("list --uuid"))
	return strings.Fields(list), err
}

// Describe asks by UUID, because a list waits for the lock of every guest.
func (l libvirt) Describe(ctx context.Context, ids []string) ([]Guest, error) {
	outputs, err := l.forEach(ctx, ids, "domstate --reason %[1]s; domcontrol %[1]s; dumpxml %[1]s;")
	var guests []Guest
	for _, output := range outputs {
		guests = append(guests, parseGuests(output)...)
	}
	return guests, err
}

func (l libvirt) Pause(ctx context.Context, ids []string) error {
	_, err := l.forEach(ctx, ids, "suspend %s;")
	return err
}

func (l libvirt) Resume(ctx context.Context, ids []string) error {
	_, err := l.forEach(ctx, ids, "resume %s;")
	return err
}

func (l libvirt) Retire(ctx context.Context) error { return runIfSet(ctx, l.onFence) }

func (l libvirt) Reinstate(ctx context.Context) error { return runIfSet(ctx, l.onReadmit) }

func runIfSet(ctx context.Context, command []string) error {
	if len(command) == 0 {
		return nil
	}
	_, _, err := runCommand(ctx, "", command)
	return err
}

func (l libvirt) virshCommand(script string) []string {
	return []string{"virsh", "--quiet", "--connect", l.uri, script}
}

// forEach runs a script for each guest, over a few connections at once. A guest that hangs delays those
// behind it on its connection, so the order is random: the next call is likely to reach them.
func (l libvirt) forEach(ctx context.Context, ids []string, script string) (outputs []string, err error) {
	scripts := make([]strings.Builder, min(connections, len(ids)))
	for turn, i := range rand.Perm(len(ids)) {
		fmt.Fprintf(&scripts[turn%len(scripts)], script, ids[i])
	}

	outputs = make([]string, len(scripts))
	errs := make([]error, len(scripts))
	var calls sync.WaitGroup
	for i := range scripts {
		calls.Go(func() {
			var stderr string
			outputs[i], stderr, errs[i] = runCommand(ctx, "", l.virshCommand(scripts[i].String()))
			if errs[i] == nil && strings.Contains(stderr, "error:") { // the exit status is that of the last command
				errs[i] = fmt.Errorf("virsh: %s", summary(stderr))
			}
		})
	}
	calls.Wait()
	return outputs, cmp.Or(errs...)
}

// parseGuests reads the output of Describe's script, which may end anywhere.
func parseGuests(output string) (guests []Guest) {
	// libvirt itself ends any other pause, such as that of a start, a snapshot or a migration.
	lasting := []string{"paused (user)", "paused (unknown)", "paused (I/O error)", "paused (watchdog)", "paused (crashed)"}
	for {
		header, _, _ := strings.Cut(output, "<")
		document := strings.NewReader(output[len(header):])
		guest, active, err := decodeGuest(document)
		if err != nil {
			return guests
		}
		output = output[len(output)-document.Len():]

		// The header may begin with the lines of a guest that has vanished.
		lines := strings.FieldsFunc(header, func(r rune) bool { return r == '\n' })
		if !active || len(lines) < 2 {
			continue
		}
		state := lines[len(lines)-2]
		control := lines[len(lines)-1]
		guest.Running = strings.HasPrefix(state, "running")
		guest.Paused = slices.Contains(lasting, state)
		guest.Busy = control != "ok" || (strings.HasPrefix(state, "paused") && !guest.Paused)
		guests = append(guests, guest)
	}
}

// ReadGuest reads the domain XML that libvirt passes to a hook.
func ReadGuest(r io.Reader) (Guest, error) {
	guest, _, err := decodeGuest(io.LimitReader(r, maxDomainXML))
	return guest, err
}

func decodeGuest(r io.Reader) (guest Guest, active bool, err error) {
	var domain struct {
		XMLName xml.Name `xml:"domain"`
		Number  string   `xml:"id,attr"` // only an active domain has one
		UUID    string   `xml:"uuid"`
		Disks   []struct {
			Device string `xml:"device,attr"`
			Serial string `xml:"serial"`
			Source struct {
				Protocol string `xml:"protocol,attr"`
				Name     string `xml:"name,attr"`
			} `xml:"source"`
		} `xml:"devices>disk"`
	}
	if err := xml.NewDecoder(r).Decode(&domain); err != nil {
		return Guest{}, false, fmt.Errorf("read libvirt's domain XML: %w", err)
	}

	// Nova gives each volume its ID as the serial number. A LUN cannot have one, so it is never exempt.
	guest.ID = domain.UUID
	hasNovaDisk := false
	for _, disk := range domain.Disks {
		hasNovaDisk = hasNovaDisk || (disk.Source.Protocol == "rbd" && qemu.IsNovaDisk(guest.ID, disk.Source.Name))
		if disk.Serial != "" || disk.Device == "lun" {
			guest.Volumes = append(guest.Volumes, disk.Serial)
		}
	}
	if hasNovaDisk { //mutant:description-hides-disks
		guest.Volumes = append(guest.Volumes, lease.NovaDisks)
	}
	return guest, domain.Number != "", nil
}
