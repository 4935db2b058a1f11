package host

import (
	"bytes"
	"context"
	"encoding/xml"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

const (
	// commandTimeout leaves time for another attempt before the watchdog's timeout.
	commandTimeout = 10 * time.Second
	// guestsPerCommand keeps the argument of virsh below the kernel's limit.
	guestsPerCommand = 256
	maxDomainXML     = 16 << 20
)

// libvirt controls guests through virsh.
type libvirt struct {
	uri, hook string
	onFence   []string
}

func (l libvirt) CheckHook() error {
	if err := unix.Access(l.hook, unix.X_OK); err != nil {
		return fmt.Errorf("libvirt hook %s: %w: install it, and restart libvirt", l.hook, err)
	}
	return nil
}

func (l libvirt) Guests(ctx context.Context) ([]Guest, error) {
	list, err := l.virsh(ctx, "list", "--uuid")
	if err != nil {
		return nil, err
	}
	var guests []Guest
	for ids := range slices.Chunk(strings.Fields(list), guestsPerCommand) {
		// QEMU reports a pause before it has finished its writes. domcontrol tells when it has.
		var script strings.Builder
		for _, id := range ids {
			fmt.Fprintf(&script, "domstate --reason %[1]s; domcontrol %[1]s; dumpxml %[1]s;", id)
		}
		output, err := l.virsh(ctx, script.String())
		if err != nil {
			return nil, err
		}
		for _, id := range ids {
			var guest Guest
			guest, output, err = cutGuest(output)
			if err != nil || guest.ID != id { // virsh reports only the failure of its last command
				return nil, fmt.Errorf("libvirt has not described guest %s", id)
			}
			guests = append(guests, guest)
		}
	}
	return guests, nil
}

// cutGuest parses the first guest in the output of virsh, and returns the remaining output.
func cutGuest(output string) (guest Guest, rest string, err error) {
	header, _, _ := strings.Cut(output, "<")
	document := strings.NewReader(output[len(header):])
	guest, err = decodeGuest(document)
	state, control, _ := strings.Cut(strings.TrimSpace(header), "\n")

	// libvirt itself ends any other pause, such as that of a start, a snapshot or a migration.
	lasting := []string{"paused (user)", "paused (I/O error)", "paused (watchdog)", "paused (crashed)", "crashed (panicked)"}
	guest.Paused = slices.Contains(lasting, state)
	steady := guest.Paused || strings.HasPrefix(state, "running")
	guest.Busy = !steady || strings.TrimSpace(control) != "ok"
	return guest, output[len(output)-document.Len():], err
}

// ReadGuest reads the domain XML that libvirt passes to a hook.
func ReadGuest(r io.Reader) (Guest, error) { return decodeGuest(io.LimitReader(r, maxDomainXML)) }

func decodeGuest(r io.Reader) (Guest, error) {
	var domain struct {
		XMLName xml.Name `xml:"domain"`
		UUID    string   `xml:"uuid"`
		Disks   []struct {
			Device string `xml:"device,attr"`
			Serial string `xml:"serial"`
		} `xml:"devices>disk"`
	}
	if err := xml.NewDecoder(r).Decode(&domain); err != nil {
		return Guest{}, fmt.Errorf("read libvirt's domain XML: %w", err)
	}

	// Nova gives each volume its ID as the serial number. A LUN cannot have one, so it is never exempt.
	guest := Guest{ID: domain.UUID}
	for _, disk := range domain.Disks {
		if disk.Serial != "" || disk.Device == "lun" {
			guest.Volumes = append(guest.Volumes, disk.Serial)
		}
	}
	return guest, nil
}

func (l libvirt) Pause(ctx context.Context, id string) error {
	_, err := l.virsh(ctx, "suspend", id)
	return err
}

func (l libvirt) Resume(ctx context.Context, id string) error {
	_, err := l.virsh(ctx, "resume", id)
	return err
}

func (l libvirt) Destroy(ctx context.Context, id string) error {
	_, err := l.virsh(ctx, "destroy", id)
	return err
}

func (l libvirt) Retire(ctx context.Context) error {
	if len(l.onFence) == 0 {
		return nil
	}
	_, err := runCommand(ctx, l.onFence[0], l.onFence[1:]...)
	return err
}

func (l libvirt) virsh(ctx context.Context, args ...string) (string, error) {
	return runCommand(ctx, "virsh", append([]string{"--quiet", "--connect", l.uri}, args...)...)
}

func runCommand(ctx context.Context, program string, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, commandTimeout)
	defer cancel()
	var stderr bytes.Buffer
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Env = append(os.Environ(), "LC_ALL=C") // virsh translates states
	cmd.Stderr = &stderr
	cmd.WaitDelay = time.Second
	output, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w: %.500s", program, err, strings.Join(strings.Fields(stderr.String()), " "))
	}
	return string(output), nil
}
