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

// selfContained reports whether the head of a file names no other file. The formats without a case
// here cannot make qemu-img open another file.
func selfContained(head []byte, format string) bool {
	switch format {
	case qcow2:
		return qcow2IsSelfContained(head)
	case vmdk:
		return vmdkIsSelfContained(head)
	case vpc:
		const differencing = 4 // a disk type that has a parent
		diskType := binary.BigEndian.Uint32(head[60:])
		return diskType != differencing
	}
	return true
}

// qcow2IsSelfContained refuses a backing file, an external data file, and unknown features.
func qcow2IsSelfContained(head []byte) bool {
	const harmless = 0b11011 // the known incompatible features, except for the external data file
	version := binary.BigEndian.Uint32(head[4:])
	backingFileOffset := binary.BigEndian.Uint64(head[8:])
	incompatibleFeatures := binary.BigEndian.Uint64(head[72:]) // since version 3
	return backingFileOffset == 0 && (version < 3 || incompatibleFeatures&^harmless == 0)
}

// vmdkIsSelfContained accepts only a sparse file with an embedded descriptor, a single extent and no parent.
func vmdkIsSelfContained(head []byte) bool {
	// Without a capacity, the header only wraps a list of other files.
	capacity := binary.LittleEndian.Uint64(head[12:])
	descriptorSector := binary.LittleEndian.Uint64(head[28:])
	if !bytes.HasPrefix(head, []byte("KDMV")) || capacity == 0 || descriptorSector != 1 {
		return false
	}

	descriptor, _, _ := bytes.Cut(head[sector:], []byte{0})
	extents := vmdkExtent.FindAllSubmatch(descriptor, 2)
	hasOneSparseExtent := len(extents) == 1 && string(extents[0][1]) == "SPARSE"
	hasParent := bytes.Contains(head, []byte("parentFileNameHint"))
	return vmdkWhole.Match(descriptor) && hasOneSparseExtent && !hasParent
}
