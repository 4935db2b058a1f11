package staging

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// The formats, as qemu-img calls them.
const (
	raw       = "raw"
	qcow2     = "qcow2"
	vmdk      = "vmdk"
	vpc       = "vpc"
	vhdx      = "vhdx"
	vdi       = "vdi"
	parallels = "parallels"
)

const (
	sector = 512
	// headSize covers every header, and the 20 sectors in which qemu-img looks for a VMDK's parent.
	headSize = 21 * sector
)

var (
	errOtherFiles = errors.New("the image refers to other files: make one file of it with 'qemu-img convert', and upload that")

	// vmdkText matches a VMDK that is only a list of other files.
	vmdkText = regexp.MustCompile(`^(#.*\n| *\r?\n)*version=[123]\r?\n`)
	// vmdkWhole matches the types of VMDK that are one file.
	vmdkWhole = regexp.MustCompile(`(?m)^createType ?= ?"(monolithicSparse|streamOptimized)"`)
	// vmdkExtent matches the line of an extent, and captures its type.
	vmdkExtent = regexp.MustCompile(`(?m)^\s*(?:RW|RDONLY|NOACCESS)\s+\S+\s+(\w+)`)
)

// formatOf returns the format that Glance's record states for an image.
func formatOf(image driverhost.Image) (string, error) {
	switch image.ContainerFormat {
	case "compressed", "ova", "docker":
		return "", fmt.Errorf("the container format %s is not supported: use bare", image.ContainerFormat)
	}
	switch image.DiskFormat {
	case raw, "iso", "ami", "aki", "ari":
		return raw, nil
	case qcow2, vmdk, vhdx, vdi, parallels:
		return image.DiskFormat, nil
	case "vhd":
		return vpc, nil
	case "ploop":
		return parallels, nil
	}
	return "", fmt.Errorf("the disk format %q is not supported: use raw or qcow2", image.DiskFormat)
}

// inspect refuses a file that is not of a format, or that refers to other files. A raw file must
// not look like anything else, because a vendor's driver may let qemu-img guess.
func inspect(path, format string) error {
	f, err := os.Open(path)
	if err != nil {
		return unusable(err)
	}
	defer func() { _ = f.Close() }() // it is only read
	head := make([]byte, headSize)
	if _, err := f.ReadAt(head, 0); err != nil && !errors.Is(err, io.EOF) {
		return unusable(err)
	}
	return inspectHead(head, format)
}

// inspectHead is inspect for the beginning of an image.
func inspectHead(beginning []byte, format string) error {
	head := make([]byte, headSize)
	copy(head, beginning)
	switch found := looksLike(head); {
	case found == raw && format == vpc: // one of a fixed size has only a footer
		return nil
	case found != format:
		return fmt.Errorf("the image holds %s where %s is expected: upload it again with the right disk format", found, format)
	case !selfContained(head, format):
		return errOtherFiles
	}
	return nil
}

// looksLike returns the format whose signature the head of a file has.
func looksLike(head []byte) string {
	for signature, format := range map[string]string{
		"QFI\xfb": qcow2, "QED\x00": "qed", "KDMV": vmdk, "COWD": vmdk, "conectix": vpc, "vhdxfile": vhdx,
		"WithoutFreeSpace": parallels, "WithouFreSpacExt": parallels,
	} {
		if bytes.HasPrefix(head, []byte(signature)) {
			return format
		}
	}
	switch {
	case vmdkText.Match(head):
		return vmdk
	case binary.LittleEndian.Uint32(head[64:]) == 0xbeda107f:
		return vdi
	}
	return raw
}

// selfContained reports whether the head of a file names no other file. In the formats that it does
// not read, qemu-img follows no names.
func selfContained(head []byte, format string) bool {
	switch format {
	case qcow2:
		const harmless = 0b11011 // the incompatible features that are known, except for the data file
		version, backing, features := binary.BigEndian.Uint32(head[4:]), binary.BigEndian.Uint64(head[8:]), binary.BigEndian.Uint64(head[72:])
		return backing == 0 && (version < 3 || features&^harmless == 0)
	case vmdk:
		// Without a capacity, the header only wraps a list of other files.
		capacity, descriptorAt := binary.LittleEndian.Uint64(head[12:]), binary.LittleEndian.Uint64(head[28:])
		descriptor, _, _ := bytes.Cut(head[sector:], []byte{0})
		extents := vmdkExtent.FindAllSubmatch(descriptor, 2)
		return bytes.HasPrefix(head, []byte("KDMV")) && capacity != 0 && descriptorAt == 1 && vmdkWhole.Match(descriptor) &&
			len(extents) == 1 && string(extents[0][1]) == "SPARSE" && !bytes.Contains(head, []byte("parentFileNameHint"))
	case vpc:
		const differencing = 4
		return binary.BigEndian.Uint32(head[60:]) != differencing
	}
	return true
}
