package qemu

import (
	"encoding/json"
	"regexp"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/cmd/internal/guard/lease"
)

// uuidPattern is strict, because the UUID becomes part of a command for virsh.
var uuidPattern = regexp.MustCompile(`^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$`)

// parseArguments returns an empty UUID unless libvirt has started QEMU for a guest. libvirt also starts
// QEMU to learn its capabilities.
func parseArguments(arguments []string) (guest string, volumes []string) {
	var uuid, name string
	var images []string
	for i := 1; i+1 < len(arguments); i++ {
		switch value := arguments[i+1]; arguments[i] {
		case "-uuid":
			uuid = value
		case "-name":
			name = value
		case "-blockdev", "-drive":
			images = append(images, parseRBDImage(value))
		case "-device":
			// A LUN cannot have a serial number, but may be any volume.
			if d := parseDevice(value); d.Serial != "" || d.Driver == "scsi-block" || d.SCSI {
				volumes = append(volumes, d.Serial)
			}
		}
	}

	if !uuidPattern.MatchString(uuid) || !strings.HasPrefix(name, "guest=") {
		return "", nil
	}

	if slices.ContainsFunc(images, func(image string) bool { return IsNovaDisk(uuid, image) }) { //mutant:command-line-hides-disks
		volumes = append(volumes, lease.NovaDisks)
	}
	return uuid, volumes
}

// IsNovaDisk reports whether an RBD image, given as [POOL/]NAME, is a disk that Nova keeps for a guest.
func IsNovaDisk(guest, image string) bool {
	name := image[strings.LastIndex(image, "/")+1:]
	return strings.HasPrefix(name, guest+"_disk")
}

// parseRBDImage returns "" for other storage. It reads JSON, or the file=rbd:POOL/NAME:OPTIONS of QEMU before 4.2.
func parseRBDImage(value string) string {
	if rest, found := strings.CutPrefix(value, "file=rbd:"); found {
		image, _, _ := strings.Cut(rest, ":")
		return image
	}
	var node struct {
		Driver string `json:"driver"`
		Image  string `json:"image"`
	}
	if json.Unmarshal([]byte(value), &node) != nil || node.Driver != "rbd" {
		return ""
	}
	return node.Image
}

type device struct {
	Driver string `json:"driver"`
	Serial string `json:"serial"`
	SCSI   bool   `json:"scsi"` // a LUN on virtio-blk
}

// parseDevice reads JSON, or the DRIVER,KEY=VALUE of older versions of libvirt and QEMU.
func parseDevice(value string) device {
	var d device
	if strings.HasPrefix(value, "{") {
		_ = json.Unmarshal([]byte(value), &d) // QEMU does not start with invalid JSON
		return d
	}
	d.Driver, value, _ = strings.Cut(value, ",")
	for option := range strings.SplitSeq(value, ",") {
		if serial, found := strings.CutPrefix(option, "serial="); found {
			d.Serial = serial
		}
		d.SCSI = d.SCSI || option == "scsi=on"
	}
	return d
}
